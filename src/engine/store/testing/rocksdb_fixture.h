// A test with one open RocksDB store.
#pragma once

#include <sys/mount.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/testing/model.h"
#include "engine/store/testing/rocksdb_harness.h"
#include "gmock/gmock.h"

namespace etalon::store {

class RocksDbStoreTest : public ::testing::Test {
 protected:
  RocksDbStoreTest() {
    std::filesystem::create_directories(dir());
    store_ = std::move(harness_.factory().Open("s", OpenMode::kFresh)).value();
  }
  ~RocksDbStoreTest() override {
    harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
    if (mounted_) umount2(dir().c_str(), MNT_DETACH);
  }

  std::string dir() const { return harness_.root() + "/s"; }
  Status Checkpoint() {
    std::optional<Status> result;
    store_->Checkpoint([&result](Status status) { result = std::move(status); });
    harness_.RunUntil([&result] { return result.has_value(); });
    return *result;
  }
  static Batch One(const std::string& key, std::string value) {
    Batch batch;
    batch.Put(key, std::move(value));
    return batch;
  }
  Status Put(const std::string& key, std::string value) {
    return store_->Write(One(key, std::move(value)));
  }
  Status Reopen() {
    store_.reset();
    auto opened = harness_.factory().Open("s", OpenMode::kExisting);
    if (!opened.ok()) return opened.status();
    store_ = std::move(opened).value();
    return OkStatus();
  }
  // Also empties the block cache.
  Status ReopenWith(RocksDbOptions options) {
    store_.reset();
    harness_.UseFactory(NewRocksDbFactory(harness_.executor(), std::move(options)));
    return Reopen();
  }
  double Gauge(const std::string& name) const { return store_->Gauges().at(name); }
  std::vector<std::string> FilesWith(const std::string& part) const {
    std::vector<std::string> out;
    for (const auto& entry : std::filesystem::directory_iterator(dir())) {
      if (entry.path().filename().string().find(part) != std::string::npos) {
        out.push_back(entry.path().string());
      }
    }
    return out;
  }
  std::uint64_t TableBytes() const {
    std::uint64_t bytes = 0;
    for (const std::string& path : FilesWith(".sst")) {
      std::error_code gone;
      const auto size = std::filesystem::file_size(path, gone);
      if (!gone) bytes += size;
    }
    return bytes;
  }
  // Random bytes: they take their size on the disk.
  static std::string Noise(std::size_t size) {
    static Random random(9);
    std::string out;
    while (out.size() < size) PutBe64(&out, random.Next());
    return out;
  }
  void ExpectDamaged(const Status& status) const {
    EXPECT_EQ(status.code(), Code::kDataLoss) << status.ToString();
    EXPECT_EQ(status.reason(), Reason::kCorrupt);
    EXPECT_THAT(status.message(), ::testing::HasSubstr(dir()));
    EXPECT_THAT(status.message(), ::testing::HasSubstr("must be rebuilt"));
  }

  RocksDbHarness harness_{1};
  std::unique_ptr<Store> store_;
  bool mounted_ = false;
};

}  // namespace etalon::store
