#include "storage/node/base/downloader.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/crc32c.h"
#include "env/sim/world.h"

namespace etalon::storage {
namespace {

// Parts have two bytes. The test plays the sender.
class DownloaderTest : public ::testing::Test {
 protected:
  using Millis = std::chrono::milliseconds;

  void Start() {
    downloader_ = std::make_unique<Downloader>(
        env_, env_.disk, options_,
        Downloader::Callbacks{
            .request =
                [this](std::uint32_t file, std::uint64_t offset, std::uint32_t size) {
                  requests_ += std::to_string(file) + ":" + std::to_string(offset) + "+" +
                               std::to_string(size) + " ";
                },
            .written = [this] { ++written_; },
            .damaged = [this](const Status& status) { End(damaged_, status); },
            .done = [this](const Status& status) { End(done_, status); }});
    downloader_->Submit({DiskOp::MakeDir("in"), DiskOp::SyncDir("")}, [] {});
  }
  void Add(std::uint32_t number, std::uint64_t size, std::optional<std::uint32_t> crc = {}) {
    const std::string path = "in/" + std::to_string(number);
    downloader_->Add(number,
                     {.partial_path = path + ".new", .path = path, .size = size, .crc = crc});
  }
  void End(std::optional<Status>& outcome, const Status& status) {
    downloader_.reset();
    outcome = status;
  }

  std::string TakeRequests() { return std::exchange(requests_, ""); }
  std::string RequestsOfTickAfter(int millis) {
    TakeRequests();
    world_.RunFor(Millis(millis));
    downloader_->OnTick();
    return TakeRequests();
  }
  void Settle() { world_.RunFor(Millis(20)); }
  sim::SimDisk& disk() { return world_.disk("n"); }
  std::string Content(const std::string& path) {
    const Result<std::string> content = ReadWhole(disk(), path);
    return content.ok() ? *content : "absent";
  }

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("n");
  Downloader::Options options_{
      .part_bytes = 2, .first_retry = Millis(100), .longest_retry = Millis(300)};
  std::string requests_;
  int written_ = 0;
  std::optional<Status> damaged_;
  std::optional<Status> done_;
  std::unique_ptr<Downloader> downloader_;
};

TEST_F(DownloaderTest, FilesAreDurableUnderTheirFinalNamesWhenItIsDone) {
  Start();
  Add(1, 3);
  Add(4, 0);
  Add(5, 2);
  downloader_->RequestMore(8, 8);
  EXPECT_EQ(TakeRequests(), "1:0+2 1:2+1 4:0+0 5:0+2 ");
  EXPECT_TRUE(downloader_->OnPart(5, 0, "de"));
  EXPECT_TRUE(downloader_->OnPart(1, 2, "c"));
  EXPECT_TRUE(downloader_->OnPart(4, 0, ""));
  Settle();
  EXPECT_EQ(Content("in/1"), "absent");
  EXPECT_TRUE(downloader_->receiving());
  EXPECT_TRUE(downloader_->OnPart(1, 0, "ab"));
  EXPECT_FALSE(downloader_->receiving());
  ASSERT_TRUE(world_.RunUntil([&] { return done_.has_value(); }, Millis(100)));
  EXPECT_TRUE(done_->ok());
  EXPECT_EQ(written_, 3);
  world_.Crash("n");
  EXPECT_EQ(Content("in/1"), "abc");
  EXPECT_EQ(Content("in/4"), "");
  EXPECT_EQ(Content("in/5"), "de");
}

TEST_F(DownloaderTest, PartsThatWaitForTheDiskCountAgainstTheBuffer) {
  Start();
  Add(0, 100);
  downloader_->RequestMore(2, 3);
  EXPECT_EQ(TakeRequests(), "0:0+2 0:2+2 ");
  downloader_->OnPart(0, 0, "ab");
  downloader_->OnPart(0, 2, "cd");
  EXPECT_FALSE(downloader_->waiting());
  downloader_->RequestMore(2, 3);
  EXPECT_EQ(TakeRequests(), "0:4+2 ");
  Settle();
  EXPECT_EQ(written_, 2);
  downloader_->RequestMore(2, 3);
  EXPECT_EQ(TakeRequests(), "0:6+2 ");
}

TEST_F(DownloaderTest, IgnoresUnrequestedRepeatedAndMisSizedParts) {
  Start();
  Add(0, 6);
  downloader_->RequestMore(2, 2);
  EXPECT_FALSE(downloader_->OnPart(1, 0, "xx"));
  EXPECT_FALSE(downloader_->OnPart(0, 4, "xx"));
  EXPECT_FALSE(downloader_->OnPart(0, 0, "x"));
  EXPECT_TRUE(downloader_->OnPart(0, 0, "ab"));
  EXPECT_FALSE(downloader_->OnPart(0, 0, "xx"));
  Settle();
  EXPECT_EQ(Content("in/0.new"), "ab");
}

TEST_F(DownloaderTest, RetriesBackOffToALimitUntilAPartArrives) {
  Start();
  Add(0, 4);
  downloader_->RequestMore(2, 2);
  for (const int delay : {100, 200, 300, 300}) {
    EXPECT_EQ(RequestsOfTickAfter(delay - 10), "") << delay;
    EXPECT_EQ(RequestsOfTickAfter(20), "0:0+2 0:2+2 ") << delay;
  }
  downloader_->OnPart(0, 0, "ab");
  EXPECT_EQ(RequestsOfTickAfter(90), "");
  EXPECT_EQ(RequestsOfTickAfter(20), "0:2+2 ");
}

TEST_F(DownloaderTest, AFurtherRequestPostponesTheRetryOnlyWithThatOption) {
  for (const bool postpone : {false, true}) {
    options_.requests_postpone_retry = postpone;
    Start();
    Add(0, 4);
    downloader_->RequestMore(1, 1);
    world_.RunFor(Millis(60));
    downloader_->RequestMore(2, 2);
    EXPECT_EQ(RequestsOfTickAfter(60), postpone ? "" : "0:0+2 0:2+2 ");
  }
}

TEST_F(DownloaderTest, SyncsAfterTheGivenNumberOfBytes) {
  options_.sync_bytes = 4;
  Start();
  Add(0, 100);
  downloader_->RequestMore(3, 3);
  for (const std::uint64_t offset : {0U, 2U, 4U}) downloader_->OnPart(0, offset, "ab");
  Settle();
  EXPECT_EQ(disk().DurableSize("in/0.new"), 4U);
}

TEST_F(DownloaderTest, AFileWithAChecksumIsWrittenInOrder) {
  Start();
  Add(0, 4, Crc32c("abcd"));
  downloader_->RequestMore(2, 2);
  downloader_->OnPart(0, 2, "cd");
  EXPECT_EQ(RequestsOfTickAfter(110), "0:0+2 ");
  EXPECT_EQ(Content("in/0.new"), "absent");
  downloader_->OnPart(0, 0, "ab");
  Settle();
  ASSERT_TRUE(done_.has_value());
  EXPECT_TRUE(done_->ok());
  EXPECT_EQ(Content("in/0"), "abcd");
}

TEST_F(DownloaderTest, AFileWithAWrongChecksumIsDamaged) {
  Start();
  Add(0, 2, Crc32c("ab"));
  downloader_->RequestMore(1, 1);
  downloader_->OnPart(0, 0, "xx");
  Settle();
  EXPECT_TRUE(damaged_.has_value());
  EXPECT_FALSE(done_.has_value());
  EXPECT_EQ(Content("in/0"), "absent");
}

TEST_F(DownloaderTest, AFileThatFailsItsCheckInTheReadPoolIsDamaged) {
  options_.check = [this](const std::string& path) {
    EXPECT_TRUE(disk().in_read_job());
    return DataLoss("bad block in " + Content(path));
  };
  Start();
  Add(0, 2);
  downloader_->RequestMore(1, 1);
  downloader_->OnPart(0, 0, "ab");
  Settle();
  ASSERT_TRUE(damaged_.has_value());
  EXPECT_EQ(damaged_->message(), "bad block in ab");
  EXPECT_EQ(Content("in/0"), "absent");
}

TEST_F(DownloaderTest, AFullDiskEndsIt) {
  disk().SetCapacity(1);
  Start();
  Add(0, 4);
  downloader_->RequestMore(2, 2);
  downloader_->OnPart(0, 0, "ab");
  downloader_->OnPart(0, 2, "cd");
  Settle();
  ASSERT_TRUE(done_.has_value());
  EXPECT_EQ(done_->reason(), Reason::kDiskFull);
  EXPECT_EQ(written_, 0);
}

TEST_F(DownloaderTest, ItsDestructionCancelsTheRemainingSteps) {
  Start();
  Add(0, 2);
  downloader_->RequestMore(1, 1);
  downloader_->OnPart(0, 0, "ab");
  downloader_.reset();
  Settle();
  EXPECT_FALSE(done_.has_value());
  EXPECT_EQ(Content("in/0"), "absent");
}

}  // namespace
}  // namespace etalon::storage
