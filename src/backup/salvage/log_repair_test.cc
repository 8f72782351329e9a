#include "backup/salvage/log_repair.h"

#include <gtest/gtest.h>

#include <cctype>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/recovery_terms.h"
#include "etalon/v1/replication.pb.h"

namespace etalon::backup {
namespace {

// A log is a string with one letter for each entry from 1 on. The letter gives the term, and its
// case the history. "z" follows a forced recovery. The first replica has lost the end of its log.
class RepairedLogs {
 public:
  explicit RepairedLogs(std::vector<std::string> all)
      : logs(std::move(all)), replicas(logs.size()) {
    for (std::size_t i = 0; i < logs.size(); ++i) {
      replicas[i].info.mutable_integrity()->set_offline(true);
      replicas[i].pin = PinOf(i);
    }
    replicas[0].info.mutable_integrity()->set_lost_log("damage");
  }

  std::string Repair() {
    const auto call = [this](std::size_t i, const v1::SalvageRequest& request) {
      return Result<v1::SalvageResponse>(request.read_log() ? Read(i, request)
                                                            : Extend(i, request));
    };
    EXPECT_TRUE(RepairLog(replicas, 0, call).ok());
    EXPECT_EQ(replicas[0].pin.last_index(), logs[0].size());
    return logs[0];
  }

  std::vector<std::string> logs;
  std::vector<SalvageReplica> replicas;

 private:
  static std::uint64_t TermOf(char entry) {
    return entry == 'z' ? kRecoveryTermGap : static_cast<std::uint64_t>(std::tolower(entry));
  }
  v1::SalvageResponse PinOf(std::size_t i) const {
    v1::SalvageResponse pin;
    pin.set_pinned_index(1);
    pin.set_last_index(logs[i].size());
    pin.set_last_term(TermOf(logs[i].back()));
    return pin;
  }
  v1::SalvageResponse Read(std::size_t i, const v1::SalvageRequest& request) const {
    const std::size_t after = request.index();
    if (after == 0 || after >= logs[i].size() || TermOf(logs[i][after - 1]) != request.term())
      return {};
    v1::LogHandoff slice;
    slice.set_after(after);
    slice.set_after_term(request.term());
    for (const char entry : logs[i].substr(after, 2)) {
      v1::LogHandoff::Entry& sent = *slice.add_entries();
      sent.set_term(TermOf(entry));
      sent.set_data(std::string(1, entry));
    }
    v1::SalvageResponse page = PinOf(i);
    page.set_payload(slice.SerializeAsString());
    return page;
  }
  v1::SalvageResponse Extend(std::size_t i, const v1::SalvageRequest& request) {
    v1::LogHandoff slice;
    EXPECT_TRUE(slice.ParseFromString(request.extend_log()));
    for (const v1::LogHandoff::Entry& entry : slice.entries()) logs[i] += entry.data();
    return PinOf(i);
  }
};

TEST(RepairLog, FollowsTheMostUpToDateLog) {
  EXPECT_EQ(RepairedLogs({"aa", "aaaaaaa", "aaabbc"}).Repair(), "aaabbc");
}

TEST(RepairLog, NeverJoinsTwoHistories) {
  EXPECT_EQ(RepairedLogs({"abb", "aBBBB"}).Repair(), "abb");
  EXPECT_EQ(RepairedLogs({"aa", "aaazz"}).Repair(), "aaa");
  for (const std::size_t diverged : {0U, 1U}) {
    RepairedLogs logs({"ab", "aBB"});
    logs.replicas[diverged].info.add_alerts()->set_code("DIVERGED");
    EXPECT_EQ(logs.Repair(), "ab");
  }
}

TEST(RepairLog, TakesFromARunningReplicaWhatItHadAtTheStart) {
  RepairedLogs logs({"aa", "aaaaaaaa"});
  logs.replicas[1].info.clear_integrity();
  logs.replicas[1].info.set_last_index(5);
  logs.replicas[1].pin = {};  // It has no store.
  EXPECT_EQ(logs.Repair(), "aaaaa");
}

TEST(RepairLog, LeavesAWholeLogAlone) {
  RepairedLogs logs({"aa", "aaaa"});
  logs.replicas[0].info.mutable_integrity()->clear_lost_log();
  EXPECT_EQ(logs.Repair(), "aa");
}

}  // namespace
}  // namespace etalon::backup
