// Alerts and status of one storage, from facts. proto/alerts.h has the table of codes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/time.h"
#include "proto/alerts.h"

namespace etalon::storage {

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
  bool store_behind = false;  // the disk does not keep up with the store
  bool stale_term = false;    // It has missed a forced recovery of its shard.
  bool diverged = false;      // It may have writes that its shard's leader lacks.
  bool collection_incomplete = false;
  // The alerts whose conditions the machines and the parts of the replica judge themselves.
  std::map<AlertCode, std::string> reported;

  // Raises the alert, unless `text` is empty. Several texts of one code are joined.
  void Report(AlertCode code, std::string_view text);
  // Empty if the code was not reported.
  std::string TextOf(AlertCode code) const;
};

// Sorted by code.
std::vector<StorageAlert> StorageAlerts(const AlertFacts& facts);
Severity StatusOf(const std::vector<StorageAlert>& alerts);

}  // namespace etalon::storage
