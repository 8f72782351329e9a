// Reads the change journal (docs/internals/change-feed.md).
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/status.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::bucket {

// Whether the shard's applied history includes this position.
bool HasHistory(const StateMachine& state, const v1::HistoryDigest& position);
// The cursor after everything that is applied.
v1::JournalCursor HeadOf(const StateMachine& state);

// Whether a reader with this filter must act on the marker.
bool Concerns(const v1::JournalMarker& marker, const v1::JournalFilter& filter,
              std::uint32_t bucket_count);

// One page. It owns what it needs of the state, so a job of the read pool can run it.
struct JournalPageRead {
  // A page also ends after this much of the journal, however little has passed the filter.
  static constexpr std::size_t kMaxScannedBytes = std::size_t{4} << 20U;

  // Sets the entries, the cursor, the marker and `more`. May wait for the disk.
  Result<v1::JournalResponse> Run(const store::Snapshot& snapshot) const;

  v1::JournalRequest request;  // The snapshot has its cursor.
  v1::JournalCursor head;      // Of the snapshot.
  std::uint32_t bucket_count = 0;
};

}  // namespace etalon::bucket
