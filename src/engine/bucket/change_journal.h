// The journal of a shard's changes, and the replicated state that describes it
// (docs/internals/change-feed.md). It has one v1::JournalEntry for each log entry that changed
// records or ownership, written in the same batch.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/rows.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "etalon/v1/log.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::bucket {

std::string ChangeJournalKey(LogIndex entry);
store::KeyRange ChangeJournalKeys();
// FAILED_PRECONDITION/CHANGES_DISABLED.
Status NoJournal();

class ChangeJournal {
 public:
  // The references must outlive the instance.
  ChangeJournal(v1::StateHeader& header, const v1::Topology& topology, Changes& changes)
      : header_(header), topology_(topology), changes_(changes) {}

  Status Load(const store::Snapshot& snapshot);

  bool on() const { return header_.has_journal_end(); }
  const v1::JournalState& state() const { return state_; }
  // The journal has the entries after its start, up to its end. Only `start` requires on().
  const v1::JournalPoint& start() const { return state_.points(0); }
  const v1::JournalPoint& end() const { return header_.journal_end(); }
  // The source's history when it last sent buckets here. It is empty if it never has.
  v1::HistoryDigest ArrivalFrom(ShardUid source) const;
  // Whether a Reset has been applied for this lost arrival.
  bool HasResetFor(const v1::JournalCursor& arrival) const;
  // Whether Confirm would change what the consumer has left to process.
  bool IsNews(const v1::ConsumerPosition& position) const;
  // The position of the consumer's slowest part. Requires on().
  v1::ConsumerPosition PositionOf(const std::string& consumer) const;

  // ---- The entry that is being applied. Without a journal, only arrivals are recorded. ----
  // The serialized v1::JournalEntry to which events are appended. Requires on().
  std::string* events() { return &events_; }
  // Reports that an event has changed records with this routing value.
  void NoteChanged(RoutingValue value);
  // Replaces the entry's marker. `peer` is the other shard of the transfer.
  void Mark(v1::JournalMarker::Kind kind, std::uint8_t level = 0,
            std::span<const BucketEpoch> set = {}, ShardUid peer = {},
            const v1::HistoryDigest& history = {});
  // The records of this bucket, at the shard's level, are replaced or no longer served.
  void MarkReset(std::uint32_t bucket);
  void MarkResetOfAll() { resets_all_ = true; }
  // Starts or deletes the journal, and forgets the shards and consumers that are gone.
  void OnTopology();
  // These three are commands. They fail with CHANGES_DISABLED unless on().
  Status Trim(const v1::TrimJournal& command);
  Status Reset(const v1::ResetJournal& command);
  Status Confirm(const v1::ConsumerPosition& position);
  void EndEntry(const v1::LogEntry& entry);

 private:
  const v1::ConsumerPosition* Find(const v1::ConsumerPosition& part) const;
  bool IsListed(const std::string& consumer) const;
  void DeleteUpTo(std::uint64_t index);
  void Save();

  v1::StateHeader& header_;
  const v1::Topology& topology_;
  Changes& changes_;
  v1::JournalState state_;
  std::string events_;
  std::optional<v1::JournalMarker> marker_;
  bool resets_all_ = false;  // It replaces any other marker of the entry.
};

}  // namespace etalon::bucket
