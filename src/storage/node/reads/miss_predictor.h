// Predicts from the latest attempts whether a get will miss the cache.
//
// An attempt that misses searches every level of the store, and the read pool then repeats that
// search. While nearly all attempts miss, most gets therefore skip theirs.
#pragma once

#include <algorithm>

namespace etalon::storage {

class MissPredictor {
 public:
  // A hit outweighs this many misses, so prediction needs a hit rate below about 10 %.
  static constexpr int kMissesPerHit = 8;
  // This many misses in a row always start the prediction.
  static constexpr int kThreshold = 64;
  // During the prediction, one get in this many is still attempted, to notice a warm cache. It is
  // prime, so that a caller who repeats a short pattern of keys has all of them attempted.
  static constexpr int kProbeInterval = 17;

  // Returns whether the next get should skip its attempt. If not, the caller records the outcome.
  bool NextSkips() {
    if (score_ < kThreshold) return false;
    since_probe_ = (since_probe_ + 1) % kProbeInterval;
    return since_probe_ != 0;
  }

  void RecordHit() { score_ = std::max(score_ - kMissesPerHit, 0); }
  void RecordMiss() { score_ = std::min(score_ + 1, kMaxScore); }

 private:
  // A single hit does not end the prediction, but three in a row do.
  static constexpr int kMaxScore = kThreshold + 2 * kMissesPerHit;

  int score_ = 0;
  int since_probe_ = 0;
};

}  // namespace etalon::storage
