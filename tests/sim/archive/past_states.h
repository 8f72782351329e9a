// Judges a restored state by what the writers have recorded, without a look at any journal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/testing/backups.h"
#include "etalon/v1/topology.pb.h"
#include "sim/feed/linked_writes.h"

namespace etalon::sim {

struct RestoredState {
  std::string target;
  backup::Records records;
  SteadyTime from;   // It must have every write that was acknowledged before this,
  SteadyTime until;  // and none that was sent after this.
};

class PastStates {
 public:
  // `heads` are the last writes of the keys. With `lost_writes`, the archive may also have writes
  // that a rollback has lost since. The references must outlive it.
  PastStates(const LinkedWrites& writes, const v1::Topology& topology,
             const std::vector<std::uint64_t>& heads, bool lost_writes);

  // Returns what is wrong, or nothing.
  std::string Check(const RestoredState& state) const;

 private:
  struct Value {
    std::string bytes;
    bool expires = false;

    bool operator==(const Value&) const = default;
  };
  using Contents = std::map<std::pair<std::string, std::string>, Value>;  // By space and key.

  const LinkedWrites::Write& At(std::uint64_t number) const { return writes_.all()[number - 1]; }
  std::string CheckKey(std::size_t key, const Contents& found, const RestoredState& state) const;
  Contents ContentsAfter(std::uint64_t number) const;

  const LinkedWrites& writes_;
  const v1::Topology& topology_;
  const bool lost_writes_;
  std::set<std::uint64_t> applied_;
};

}  // namespace etalon::sim
