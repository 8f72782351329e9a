// Losses of power, on a real file system: see story.h. More of them:
//   ETALON_POWERCUT_STORIES=40 ETALON_POWERCUT_FIRST=5 build/dev/tests/powercut/powercut_test
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <string>

#include "env/posix/testing/temp_dir.h"
#include "tests/powercut/story.h"

namespace etalon::powercut {
namespace {

constexpr int kCuts = 25;  // of one story

std::uint64_t Number(const char* variable, std::uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::stoull(text);
}

std::string Root(const TempDir& dir) { return std::filesystem::canonical(dir.path()); }

using Done = std::map<std::string, std::uint64_t>;

void Add(const CutDisk& disk, Done* sum) {
  for (const auto& [what, times] : disk.done()) (*sum)[what] += times;
  (*sum)["torn writes"] += disk.platter().torn();
  (*sum)["names taken back"] += disk.platter().undone();
}

TEST(PowerCut, NothingAcknowledgedIsLost) {
  Done voters;
  Done learners;
  std::uint64_t cuts = 0;
  std::uint64_t acknowledged = 0;
  const std::uint64_t first = Number("ETALON_POWERCUT_FIRST", 1);
  const std::uint64_t stories = Number("ETALON_POWERCUT_STORIES", 4);
  // The first snapshot makes the learner's store, each later one replaces it. Whether a story has
  // a later one depends on timing, so further stories are told until one has.
  std::uint64_t told = 0;
  const auto replaced = [&] { return learners["rename data/store/CURRENT.new"] > told; };
  for (; told < stories || (!replaced() && told < 4 * stories); ++told) {
    const std::uint64_t seed = first + told;
    const TempDir dir;
    Story story(Root(dir), seed, /*disks_lie=*/false);
    const Status status = story.Run(kCuts);
    ASSERT_TRUE(status.ok()) << "story " << seed << ", after " << story.cuts()
                             << " cuts: " << status.ToString();
    cuts += story.cuts();
    acknowledged += story.acknowledged();
    Add(story.voters_disk(), &voters);
    Add(story.learners_disk(), &learners);
  }
  std::cout << cuts << " cuts, " << acknowledged << " acknowledged writes, "
            << learners["rename data/store/CURRENT.new"] << " snapshots in " << told
            << " stories\n";
  // All that a storage does with its disk was done, and the disks did their worst.
  const char* const segment_made = "rename data/log/#.seg.new";
  const char* const segment_trimmed = "remove data/log/#.seg";
  for (Done* done : {&voters, &learners}) {
    for (const char* what : {segment_made, segment_trimmed, "names taken back"})
      EXPECT_GT((*done)[what], 0u) << what;
  }
  EXPECT_GT(voters["torn writes"] + learners["torn writes"], 0u);
  EXPECT_GT(voters["link data/store/g-form/CHECKPOINT.new"], cuts);
  EXPECT_TRUE(replaced());
  const auto download = learners.lower_bound("rename data/incoming/");
  EXPECT_TRUE(download->first.starts_with("rename data/incoming/")) << "no snapshot came as files";
}

// Were it not so, the test above would prove nothing.
TEST(PowerCut, ADiskThatAnswersBeforeItFlushesLosesAcknowledgedWrites) {
  Status status;
  for (std::uint64_t seed = 1; seed <= 20 && status.code() != Code::kDataLoss; ++seed) {
    const TempDir dir;
    status = Story(Root(dir), seed, /*disks_lie=*/true).Run(kCuts);
  }
  EXPECT_EQ(status.code(), Code::kDataLoss) << status.ToString();
  EXPECT_NE(status.message().find("acknowledged writes"), std::string::npos) << status.ToString();
}

}  // namespace
}  // namespace etalon::powercut
