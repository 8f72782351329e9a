// One search for a shard's largest buckets, in short steps that read no file. It spreads 512 probes
// evenly over the store's bytes and bisects the key space to find the bucket under each. So it
// finds every bucket that has more than 1/512 of the bytes, and its cost grows only with the
// logarithm of the bucket count.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::balance {

class SizeSearch {
 public:
  static constexpr std::uint64_t kProbes = 512;
  static constexpr int kMaxBuckets = 32;
  static constexpr int kEstimatesPerStep = 32;

  // The search must be discarded if the shard's level changes.
  SizeSearch(const bucket::StateMachine& state, const store::Store& store);

  // Returns true when the search is complete.
  bool Step();
  const v1::TopBuckets& result() const { return result_; }

 private:
  // The buckets at positions [begin, end) of the key order.
  struct Span {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    std::uint64_t bytes_before = 0;
  };

  BucketId BucketAt(std::uint64_t position) const;
  std::uint64_t BytesOf(std::uint64_t begin, std::uint64_t end) const;
  void Visit(const Span& span, std::uint64_t bytes);

  const bucket::StateMachine& state_;
  const store::Store& store_;
  std::uint64_t probe_distance_ = 1;
  std::vector<Span> stack_;  // At most one span for each depth of the bisection.
  v1::TopBuckets result_;
};

}  // namespace etalon::balance
