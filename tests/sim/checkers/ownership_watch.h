// Who owns which bucket, event by event, over a whole run: what every shard has decided so far,
// that is, the applied state of whichever replica is or was furthest. A crash does not take back
// what was decided.
//
// Holds as long as no shard loses a majority of its disks.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/collection.h"

namespace etalon::sim {

class OwnershipWatch {
 public:
  explicit OwnershipWatch(Collection& collection) : collection_(collection) {}

  // To be called after each event: it costs a look at each replica's applied index unless something
  // was applied. What is violated; empty: nothing. Violations are
  // * a bucket that two shards have decided to be writable with them;
  // * an epoch that two shards had a bucket at, or one that went back, or that marks do not have;
  // * a bucket that comes to a shard at an epoch that it has left behind;
  // * a switch index of a split that changed, a committed split that was taken back, or one that
  //   goes on after its fence was.
  std::string Check();

 private:
  struct Owned {
    std::uint32_t number;
    Epoch epoch;
    auto operator<=>(const Owned&) const = default;
  };
  struct Decided {
    LogIndex index;
    std::uint8_t level = 0;
    std::vector<Owned> owned;
    std::map<std::string, bucket::SplitTask> splits;
  };
  struct Last {  // shard -1: never
    Epoch epoch;
    int shard = -1;
  };

  bool Advance(int shard, std::string* violated);
  void RaiseLevel(std::uint8_t level);
  std::string Compare();
  std::string CheckSplits(int shard, const std::map<std::string, bucket::SplitTask>& now);

  Collection& collection_;
  std::vector<Decided> decided_;  // by shard; those that are gone stay
  std::uint8_t level_ = 0;        // of the numbers below
  std::vector<Last> highest_;     // by bucket: the owner of the highest epoch there was
};

}  // namespace etalon::sim
