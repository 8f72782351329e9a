// Reads that fail, for a while or for good, on any number of a shard's replicas. Some replica
// always keeps a good copy of each record, so a collection must lose nothing.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/store/testing/damaged_store.h"
#include "sim/collection.h"

namespace etalon::sim {

// The bad blocks of each storage's disk.
class BadDisks {
 public:
  const std::shared_ptr<store::BadBlocks>& Of(const NodeName& storage);

 private:
  std::map<NodeName, std::shared_ptr<store::BadBlocks>> disks_;
};

class DiskDamage {
 public:
  // Lives as long as its world runs. The storages must use DamagedStoreFactory with `disks`.
  DiskDamage(Collection& collection, BadDisks& disks) : collection_(collection), disks_(disks) {}

  // Whether the shard has all its voters, and no bad block that is present or planned.
  bool IsSound(int shard);

  // Each of these needs a sound shard of three replicas, and is an act of the world.
  // Different records become unreadable on this many replicas, one after the other.
  void SpoilRecords(int shard, std::size_t replicas, Random& random);
  // Any keys, also the same ones, are unreadable on this many replicas for a while.
  void SpoilForAWhile(int shard, std::size_t replicas, Random& random);
  // Each replica gets a bad block that no call reads, the leader only for a while. All were
  // verified just before, and only one follower is verified afterwards.
  void SpoilUnreadBlocks(int shard);
  // One or two replicas restart and cannot load their state.
  void SpoilState(int shard, Random& random);
  // One disk is lost, and different records become unreadable on the two others.
  void LoseOneAndSpoilTheRest(int shard, Random& random);
  // A follower cannot read any record. Then the leader is cut off while that follower has the
  // longer log.
  void SpoilAFollowerAndLoseTheLeader(int shard, Random& random);

 private:
  SimWorld& world() { return collection_.world(); }
  std::vector<NodeName> Shuffled(int shard, Random& random) const;
  // Three ranges that do not overlap, each with some of the shard's records if it has enough.
  std::vector<store::KeyRange> DisjointRanges(int shard, Random& random) const;
  void Spoil(const NodeName& storage, store::KeyRange keys, Duration after = {});

  Collection& collection_;
  BadDisks& disks_;
  std::map<int, SteadyTime> busy_until_;
};

}  // namespace etalon::sim
