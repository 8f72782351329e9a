// Entries of the table that rest on the word of others: a source says that it has given a bucket to
// a shard, and that shard has not said that it has it. While a bucket moves that is a matter of
// milliseconds. It stays so when the shard went on without the disks that knew of the bucket: then
// nobody has it, and the entry must not stand for ever.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/time.h"
#include "router/table/bucket_table.h"

namespace etalon::router {

class Unclaimed {
 public:
  explicit Unclaimed(Duration patience) : patience_(patience) {}

  // Shards whose lists are wanted: an entry has named them for the patience, and again after each
  // further one.
  std::vector<ShardUid> Look(const BucketTable& table, SteadyTime now);
  // The shard's full list was read. Its entries that were old before and are still not claimed are
  // returned: they are disproved.
  std::vector<std::uint32_t> OnList(const BucketTable& table, ShardUid shard, SteadyTime now);
  // Others may go on saying it.
  bool IsDisproved(std::uint32_t number, Owner owner) const {
    const auto it = disproved_.find(number);
    return it != disproved_.end() && it->second == owner;
  }
  // Numbers of buckets change their meaning.
  void OnLevelChange() {
    seen_.clear();
    disproved_.clear();
  }

 private:
  struct Seen {
    Owner owner;
    SteadyTime since;
    SteadyTime asked;
  };
  // More are looked at when these are settled.
  static constexpr std::size_t kMax = 4096;

  bool Stands(const BucketTable& table, std::uint32_t number, const Seen& seen) const {
    return !table.IsClaimed(number) && table.At(number) == seen.owner;
  }

  const Duration patience_;
  std::map<std::uint32_t, Seen> seen_;
  std::map<std::uint32_t, Owner> disproved_;  // by number: what was said last
};

}  // namespace etalon::router
