#include "storage/node/alerts.h"

#include <algorithm>
#include <utility>

namespace etalon::storage {

namespace {

using std::chrono::seconds;

// VShard's thresholds of replication lag.
constexpr Duration kLagSoft = seconds(1);
constexpr Duration kLagHard = seconds(5);
constexpr Duration kLagFail = seconds(10);

std::string Seconds(Duration d) {
  return std::to_string(std::chrono::duration_cast<seconds>(d).count()) + " s";
}

std::string Join(const std::vector<std::string>& items) {
  std::string out;
  for (const auto& item : items) out += (out.empty() ? "" : "; ") + item;
  return out;
}

StorageAlert AlertOf(AlertCode code, std::string text, Severity severity) {
  return {std::string(AlertName(code)), std::move(text), severity};
}
StorageAlert AlertOf(AlertCode code, std::string text) {
  return AlertOf(code, std::move(text), AlertKindOf(code).at_storage);
}

// The rebalancer reports these two with the longer text that its own state shows.
std::string ShownText(AlertCode code, const std::string& reported) {
  if (code == AlertCode::kAllWeightsZero)
    return "no shard can hold buckets. Give one a positive weight";
  if (code == AlertCode::kAllShardsLocked) return "every shard is locked, so no buckets can move";
  return reported;
}

void FollowerAlerts(const AlertFacts& f, std::vector<StorageAlert>* out) {
  if (!f.leader_known) {
    out->push_back(AlertOf(AlertCode::kMissingMaster, "this shard has no leader"));
    return;
  }
  if (f.since_leader >= kLagSoft) {
    const Severity severity = f.since_leader > kLagFail   ? Severity::kRed
                              : f.since_leader > kLagHard ? Severity::kOrange
                                                          : Severity::kYellow;
    out->push_back(AlertOf(AlertCode::kUnreachableMaster,
                           "no contact with the leader for " + Seconds(f.since_leader), severity));
    return;
  }
  if (f.lag >= kLagFail) {
    out->push_back(
        AlertOf(AlertCode::kOutOfSync, "lagging behind the leader for " + Seconds(f.lag)));
  } else if (f.lag >= kLagSoft) {
    out->push_back(AlertOf(AlertCode::kHighReplicationLag,
                           "lagging behind the leader for " + Seconds(f.lag),
                           f.lag >= kLagHard ? Severity::kOrange : Severity::kYellow));
  }
}

void LeaderAlerts(const AlertFacts& f, std::vector<StorageAlert>* out) {
  std::vector<std::string> dead;
  std::size_t voters = 1, alive = 1;  // The leader is one of them.
  for (const MemberFacts& m : f.others) {
    if (!m.alive) dead.push_back(m.name);
    if (m.learner) continue;
    ++voters;
    if (m.alive) ++alive;
  }
  if (!dead.empty()) {
    out->push_back(AlertOf(AlertCode::kUnreachableReplica, "no response from " + Join(dead)));
  }
  // A shard of one or two voters never has one to spare, which is no fault.
  if (alive == voters) return;
  const std::size_t majority = voters / 2 + 1;
  const std::string count = "only " + std::to_string(alive) + " of " + std::to_string(voters) +
                            (alive == 1 ? " voters is responding" : " voters are responding");
  if (alive < majority) {
    out->push_back(AlertOf(AlertCode::kUnreachableReplicaset, count + ": writes cannot commit"));
  } else if (alive == majority) {
    out->push_back(AlertOf(AlertCode::kLowRedundancy, count + ": the next failure stops writes"));
  }
}

}  // namespace

void AlertFacts::Report(AlertCode code, std::string_view text) {
  if (text.empty()) return;
  std::string& joined = reported[code];
  if (!joined.empty()) joined += "; ";
  joined += text;
}

std::string AlertFacts::TextOf(AlertCode code) const {
  const auto found = reported.find(code);
  return found == reported.end() ? "" : found->second;
}

std::vector<StorageAlert> StorageAlerts(const AlertFacts& f) {
  std::vector<StorageAlert> out;
  if (!f.formed) {
    const std::string damage = f.TextOf(AlertCode::kStoreFailure);
    out.push_back(damage.empty() ? AlertOf(AlertCode::kUnformed, "this replica is uninitialized")
                                 : AlertOf(AlertCode::kStoreFailure, damage));
    return out;
  }
  if (f.leader) {
    LeaderAlerts(f, &out);
  } else {
    FollowerAlerts(f, &out);
  }
  if (f.sending && f.receiving) {
    out.push_back(AlertOf(AlertCode::kInvalidRebalancing,
                          "this shard is sending and receiving buckets at the same time"));
  }
  if (f.quarantined > 0) {
    out.push_back(AlertOf(
        AlertCode::kDoubledBuckets,
        std::to_string(f.quarantined) +
            " buckets are quarantined: another shard has had them at the same or a newer epoch"));
  }
  if (f.diverged) {
    out.push_back(AlertOf(
        AlertCode::kDiverged,
        "this replica may have writes that its shard's leader lacks, because disks have "
        "gone back in time. Run etalonctl recover on it to keep them, or replace its volume"));
  }
  if (f.stale_term) {
    out.push_back(
        AlertOf(AlertCode::kStaleTerm,
                "this disk is older than a forced recovery of its shard, so routers ignore it. "
                "If the recovered replica is lost, run etalonctl recover on this one"));
  }
  if (f.store_behind) {
    out.push_back(AlertOf(AlertCode::kStoreOverloaded,
                          "the disk is overloaded: writes are rejected until it catches up"));
  }
  if (f.collection_incomplete) {
    out.push_back(AlertOf(AlertCode::kCollectionIncomplete,
                          "not every shard is initialized yet, so no buckets can move"));
  }
  for (const auto& [code, text] : f.reported) {
    // This one is raised above from the state, which followers have too.
    if (code != AlertCode::kDoubledBuckets) out.push_back(AlertOf(code, ShownText(code, text)));
  }
  std::sort(out.begin(), out.end(),
            [](const StorageAlert& a, const StorageAlert& b) { return a.code < b.code; });
  return out;
}

Severity StatusOf(const std::vector<StorageAlert>& alerts) {
  Severity worst = Severity::kGreen;
  for (const auto& alert : alerts) worst = std::max(worst, alert.severity);
  return worst;
}

}  // namespace etalon::storage
