// Makes compactions pause for calls (docs/internals/store.md, "Compactions during moves").
//
// RocksDB's rate limiter acts only on whole I/O buffers, which take milliseconds of CPU each. A
// compaction filter is called for every record, so the pacer installs one that keeps them all.
#pragma once

#include <rocksdb/compaction_filter.h>

#include <cstdint>
#include <functional>
#include <memory>

namespace etalon::store {

inline constexpr std::uint64_t kCompactionSliceBytes = std::uint64_t{64} << 10U;

using CompactionPause = std::function<void(std::uint64_t bytes)>;

// The compactions that RocksDB schedules call `pause` after each slice of their input.
std::shared_ptr<rocksdb::CompactionFilterFactory> NewCompactionPacer(CompactionPause pause);

}  // namespace etalon::store
