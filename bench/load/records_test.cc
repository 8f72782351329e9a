#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "bench/load/fill.h"
#include "bench/load/verify.h"

namespace etalon::bench {
namespace {

// A collection of one bucket that replies at once.
struct FakeData {
  std::mutex mutex;
  std::map<std::pair<std::string, std::string>, std::string> records;
  int rejections = 0;  // How many more writes fail.
  Status rejection = ResourceExhausted("busy");
};

class FakeChannel final : public Channel {
 public:
  explicit FakeChannel(FakeData& data) : data_(data) {}

  Status Call(v1::ClientCall call, Duration /*timeout*/, Done done) override {
    const std::lock_guard lock(data_.mutex);
    if (data_.rejections > 0) {
      --data_.rejections;
      return data_.rejection;
    }
    const std::string& key = call.target().string_key();
    v1::ScanResult page;
    if (v1::TxnArgs txn; call.function() == "txn" && txn.ParseFromString(call.args())) {
      for (const auto& put : txn.mutations()) data_.records[{key, put.key()}] = put.put();
    } else if (v1::PutArgs put; call.function() == "put" && put.ParseFromString(call.args())) {
      data_.records[{key, put.key()}] = put.value();
    } else {
      page.mutable_next()->set_done(true);
      for (const auto& [name, value] : data_.records) {
        v1::Record& record = *page.add_records();
        record.set_string_key(name.first);
        record.set_key(name.second);
        record.set_value(value);
      }
    }
    done(OkStatus(), page.SerializeAsString());
    return OkStatus();
  }
  bool Stop(Duration /*limit*/) override { return true; }

 private:
  FakeData& data_;
};

class LoadedRecords : public testing::Test {
 protected:
  LoadedRecords() {
    driver_.buckets = 1;
    driver_.connect = [this](int) { return std::make_unique<FakeChannel>(data_); };
    EXPECT_TRUE(Fill(workload_, driver_).ok());
  }

  v1::ClientCall NextWrite(std::uint64_t* record = nullptr) {
    Kind kind{};
    return workload_.Next(random_, 0, 0, &kind, record);
  }
  std::string Verified() {
    const auto count = Verify(workload_, driver_);
    return count.ok() ? std::to_string(*count) : count.status().message();
  }

  FakeData data_;
  DriverOptions driver_;
  Random random_{1};
  Ledger ledger_{30};
  const Workload workload_{{.keys = 10, .records_per_key = 3}, &ledger_};
};

TEST_F(LoadedRecords, VerifyAfterVersionsWrapAround) {
  FakeChannel channel(data_);
  for (int i = 0; i < 30 * Ledger::kVersions + 45; ++i) {
    ASSERT_TRUE(CallAndWait(channel, NextWrite(), {}).ok());
  }
  EXPECT_EQ(Verified(), "30");
}

TEST_F(LoadedRecords, ALostWriteIsFoundUnlessItsCallFailed) {
  std::uint64_t record = 0;
  (void)NextWrite(&record);
  EXPECT_EQ(Verified(), "k000000000/r000 has version 0 instead of 1");
  workload_.Failed(Kind::kPut, record);
  EXPECT_EQ(Verified(), "30");
}

TEST_F(LoadedRecords, MissingForeignAndDamagedRecordsAreFound) {
  data_.records.erase({"k000000004", "r001"});
  EXPECT_EQ(Verified(), "1 of 30 records are missing");
  data_.records[{"k000000004", "r001"}] = "x";
  EXPECT_EQ(Verified(), "k000000004/r001 has a value that was never written");
  data_.records[{"k000000003", "r003"}] = "x";
  EXPECT_EQ(Verified(), "k000000003/r003 was never written");
}

TEST_F(LoadedRecords, FillRetriesOnlyTransientFailures) {
  data_.records.clear();
  data_.rejections = 1;
  EXPECT_TRUE(Fill(workload_, driver_).ok());
  EXPECT_EQ(Verified(), "30");
  data_.rejections = 1;
  data_.rejection = InvalidArgument("no such space");
  EXPECT_EQ(Fill(workload_, driver_).code(), Code::kInvalidArgument);
}

TEST(Value, UsesAllBytesAndNeverRepeats) {
  const std::string long_value = Value(1, 0, 10'000);
  EXPECT_EQ(std::set<char>(long_value.begin(), long_value.end()).size(), 256u);
  EXPECT_EQ(std::set({Value(1, 0, 9), Value(0, 1, 9), Value(1, 1, 9), Value(1, 0, 9)}).size(), 3u);
}

}  // namespace
}  // namespace etalon::bench
