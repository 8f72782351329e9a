// Lets iterators jump over runs of deleted keys that an earlier iterator had to step through.
//
// A shortcut belongs to one Delta. It is a range in which the delta hides every record below it. A
// delta only ever hides more, and what lies below does not change, so no write invalidates a
// shortcut: it holds for every later version of that delta.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "engine/store/delta/range_set.h"
#include "engine/store/keys.h"
#include "engine/store/persistent_map.h"

namespace etalon::store {

// A snapshot takes a copy, which keeps its ranges and reports to the original. Threads: as
// PersistentMap, and readers may call Report.
class Shortcuts {
 public:
  // Of the heap, for the ranges and again for the reports. It holds about 7,000 usual ranges.
  static constexpr std::size_t kMaxBytes = std::size_t{1} << 20;

  const RangeSet& ranges() const { return ranges_; }

  // Proposes [begin, end). It is dropped if end <= begin, if its keys are huge, or if too many
  // reports wait.
  void Report(std::string_view begin, std::string_view end) const;
  // Adds the reported ranges, and evicts others if necessary. Only for the original.
  void AdoptReports();
  // The shortcuts of a new, empty delta on top of this one, which holds `records`.
  Shortcuts Above(const PersistentMap& records) const;

 private:
  struct Reports {
    std::mutex mutex;
    std::vector<KeyRange> ranges;
    std::atomic<std::size_t> bytes = 0;
    std::string evicted_until;  // Eviction goes round the keys. Only the original uses this.
  };

  void Evict();

  RangeSet ranges_;
  std::shared_ptr<Reports> reports_ = std::make_shared<Reports>();
};

}  // namespace etalon::store
