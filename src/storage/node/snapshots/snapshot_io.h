// A replica's whole state on its way to another one: every pair of the store, metadata included, as
// of one applied index.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "engine/consensus/snapshot_stream.h"
#include "engine/store/store_set.h"

namespace etalon::storage {

// Its NextChunk waits for the disk.
std::unique_ptr<consensus::SnapshotSource> MakeSnapshotSource(
    std::unique_ptr<store::Snapshot> snapshot);

// Reads `source` ahead in jobs of `pool`, several chunks at a time. Its NextChunk never waits.
std::unique_ptr<consensus::SnapshotSource> ReadAhead(
    std::unique_ptr<consensus::SnapshotSource> source, ReadPool& pool);

// Builds a fresh generation named `generation` in `stores`. Chunks that come before the generation
// is there are refused as OVERLOADED, so they come again. DATA_LOSS for a chunk that is no sequence
// of pairs. `disk_failed` hears of a disk that nothing can be written to any more: another stream
// would fare no better.
std::unique_ptr<consensus::SnapshotSink> MakeSnapshotSink(
    store::StoreSet& stores, std::string generation,
    std::function<void(const Status&)> disk_failed);

}  // namespace etalon::storage
