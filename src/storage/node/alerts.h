// Alerts and status of one storage, from facts. docs/reference/alerts.md has the table; there is
// one test a row.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/time.h"

namespace etalon::storage {

// VShard's scale.
enum class Severity : std::uint8_t { kGreen = 0, kYellow = 1, kOrange = 2, kRed = 3 };

struct StorageAlert {
  std::string code;
  std::string text;
  Severity severity;
  bool operator==(const StorageAlert&) const = default;
};

struct MemberFacts {
  std::string name;
  bool learner = false;
  bool alive = false;  // answered lately
};

// What is observed; a distinct value for everything that could not be.
struct AlertFacts {
  bool formed = false;
  bool leader = false;
  bool leader_known = false;
  Duration since_leader{};          // followers: since they last heard from their leader
  Duration lag{};                   // followers: since they were last level with it
  std::vector<MemberFacts> others;  // leader only: the other members
  bool sending = false;             // rows in SENDING or open outgoing transfers
  bool receiving = false;
  std::uint64_t quarantined = 0;
  std::vector<std::string> lost;   // held SENT transfers whose target has no copy
  std::vector<std::string> held;   // held RECEIVING transfers whose source contradicts
  std::vector<std::string> stuck;  // transfers that wait longer than the bound, with what for
  std::string disk_full;           // what writes lack; empty: nothing
  std::string store_failure;       // not empty: the store or the log refuses work
  bool store_behind = false;       // the disk does not keep up with the store
  std::string snapshot_blocked;    // Not empty: why a member cannot receive its snapshot.

  std::vector<std::string> write_limits;  // The errors of the limits that are rejecting writes.
  std::string clock_skew;                 // Not empty: which wall clocks are wrong.
  std::string comparison;                 // Not empty: what the comparison of buckets waits for.
  bool stale_term = false;                // It has missed a forced recovery of its shard.
  bool diverged = false;                  // It may have writes that its shard's leader lacks.

  // On the shard that runs the rebalancer.
  bool all_weights_zero = false;
  bool all_locked = false;
  std::vector<std::string> silent_shards;
  std::vector<std::string> large_buckets;
  std::vector<std::string> hot_buckets;
  std::string config_conflict;  // not empty: one version with two contents was seen
  bool collection_incomplete = false;
};

// Takes an alert of a machine of engine/transfer or engine/balance among the facts. False: this
// program has no row for that code.
bool AddMachineAlert(std::string_view code, const std::string& text, AlertFacts* facts);

// Sorted by code.
std::vector<StorageAlert> StorageAlerts(const AlertFacts& facts);
Severity StatusOf(const std::vector<StorageAlert>& alerts);

// Every code that StorageAlerts can return, sorted: exporters show one series for each.
const std::vector<std::string>& StorageAlertCodes();

}  // namespace etalon::storage
