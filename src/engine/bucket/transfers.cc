// Transfers, step by step: docs/internals/transfer.md has the protocol, the judging of it is
// engine/transfer's. Here is what each step needs and does at apply.
#include <algorithm>
#include <optional>
#include <utility>

#include "common/check.h"
#include "common/crc32c.h"
#include "engine/bucket/commands.h"
#include "engine/bucket/forward_journal.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/table_chunks.h"
#include "proto/wire.h"

namespace etalon::bucket {
namespace {

Status InvalidUpdate(const TransferId& id, std::string_view what) {
  return FailedPrecondition(Reason::kBucketInvalidUpdate,
                            "transfer " + ToString(id) + ": " + std::string(what),
                            {.text = ToString(id)});
}

Status Retired() {
  return FailedPrecondition(Reason::kShardRetired,
                            "this shard is retired and cannot receive buckets");
}

// Sorted by bucket; every bucket once, below the modulus, with an epoch that can grow.
template <class Repeated>
Result<std::vector<BucketEpoch>> ParseSet(const Repeated& in, std::uint64_t modulus) {
  std::vector<BucketEpoch> set;
  set.reserve(static_cast<std::size_t>(in.size()));
  for (const v1::BucketEpoch& member : in) {
    if (member.bucket() >= modulus || member.epoch() == 0 || member.epoch() >= kEpochEnd - 1) {
      return InvalidArgument("the bucket set contains bucket " + std::to_string(member.bucket()) +
                             " with epoch " + std::to_string(member.epoch()) + " of modulus " +
                             std::to_string(modulus));
    }
    set.push_back({member.bucket(), Epoch(member.epoch())});
  }
  const auto by_bucket = [](const BucketEpoch& a, const BucketEpoch& b) {
    return a.bucket < b.bucket;
  };
  std::sort(set.begin(), set.end(), by_bucket);
  const auto twice = std::adjacent_find(
      set.begin(), set.end(),
      [](const BucketEpoch& a, const BucketEpoch& b) { return a.bucket == b.bucket; });
  if (set.empty() || twice != set.end()) {
    return InvalidArgument("a bucket set must be non-empty and have no duplicates");
  }
  return set;
}

// The ends of a range need not be the keys of records.
Status CheckForwardedRange(const ChunkRecord& range, const TransferId& id,
                           const ShardState& state) {
  if (state.header().version() < kMutateFormat) {
    return DataLoss("the format in force does not allow range deletes");
  }
  ETALON_ASSIGN_OR_RETURN(const BucketId bucket,
                          store::BucketOfDataKey(range.key, state.bucket_count(), state.level()));
  const std::optional<Row> row = state.FindRow(bucket.number);
  if (!row || row->transfer != id || range.range_end <= range.key ||
      range.range_end > store::BucketRange(bucket, state.bucket_count()).end) {
    return DataLoss("a deleted range is not within one of the buckets being transferred");
  }
  return OkStatus();
}

}  // namespace

Status Commands::Open(const v1::Open& command, Position at) {
  if (state_.retired()) return Retired();
  if (!state_.topology().complete()) {
    return FailedPrecondition(Reason::kCollectionIncomplete,
                              "waiting for every shard to be initialized before moving buckets");
  }
  ETALON_RETURN_IF_ERROR(CheckTarget(ShardUid(command.target())));
  if (state_.locked()) {
    return FailedPrecondition(Reason::kReplicasetIsLocked,
                              "this shard is locked and cannot send buckets");
  }
  if (command.settings_version() != 0 && command.settings_version() < state_.settings().version()) {
    return FailedPrecondition(Reason::kStaleTopology,
                              "the move order is for a settings version older than " +
                                  std::to_string(state_.settings().version()),
                              {.number = state_.settings().version()});
  }
  if (command.level() != state_.level()) {
    return FailedPrecondition(Reason::kBucketOutOfRange,
                              "the move order is for level " + std::to_string(command.level()) +
                                  ", but this shard is at level " + std::to_string(state_.level()));
  }
  ETALON_RETURN_IF_ERROR(CheckSplitOpens(command));
  Outgoing transfer;
  transfer.id = {state_.shard(), at.term, at.index};
  transfer.target = ShardUid(command.target());
  transfer.level = state_.level();
  transfer.split_task = command.split_task();
  transfer.resumable = state_.header().version() >= kResumableFormat;
  ETALON_ASSIGN_OR_RETURN(transfer.set, ParseSet(command.set(), state_.modulus()));
  for (const BucketEpoch& member : transfer.set) {
    const std::optional<Row> row = state_.FindRow(member.bucket);
    const auto name = [&] { return "bucket " + ToString(BucketId{state_.level(), member.bucket}); };
    if (row && row->status == RowStatus::kPinned) {
      return FailedPrecondition(Reason::kBucketIsPinned, name() + " is pinned");
    }
    if (row && row->status == RowStatus::kActive && row->transfer) {
      return FailedPrecondition(Reason::kTransferPending,
                                name() + " is being moved by " + ToString(row->transfer),
                                {.text = ToString(row->transfer)});
    }
    if (!row || row->status != RowStatus::kActive) {
      return InvalidUpdate(transfer.id, name() + " is not ACTIVE here");
    }
    if (row->epoch != member.epoch) {
      return FailedPrecondition(Reason::kStaleEpoch,
                                name() + " has epoch " + std::to_string(row->epoch.value()),
                                {.epoch = row->epoch});
    }
  }
  for (const BucketEpoch& member : transfer.set) {
    Row row = *state_.FindRow(member.bucket);
    row.transfer = transfer.id;
    state_.SetRow(member.bucket, row);
  }
  SplitOpened(transfer);
  state_.SetOutgoing(std::move(transfer));
  return OkStatus();
}

Status Commands::Receive(const v1::Receiving& command) {
  const TransferId id = etalon::FromProto(command.id());
  if (state_.retired()) return Retired();
  if (!id || !id.index) return InvalidArgument("a transfer ID is required");
  if (id.source == state_.shard()) {
    return FailedPrecondition(Reason::kMoveToSelf, "a shard cannot receive from itself");
  }
  if (!state_.topology().complete()) {
    return FailedPrecondition(Reason::kCollectionIncomplete,
                              "waiting for every shard to be initialized before moving buckets");
  }
  if (IsRemoved(id.source)) {
    return FailedPrecondition(Reason::kNoSuchReplicaset,
                              "shard " + ToHex(id.source.value()) + " is removed");
  }
  if (state_.locked()) {
    return FailedPrecondition(Reason::kReplicasetIsLocked,
                              "this shard is locked and cannot receive buckets");
  }
  if (command.level() > state_.level()) {
    return FailedPrecondition(Reason::kTransferPending,
                              "the bucket set is at level " + std::to_string(command.level()) +
                                  ": this shard must rebase to it first",
                              {.number = command.level()});
  }
  Incoming transfer;
  transfer.id = id;
  transfer.level = static_cast<std::uint8_t>(command.level());
  transfer.split = command.split();
  ETALON_ASSIGN_OR_RETURN(transfer.set, ParseSet(command.set(), std::uint64_t{state_.bucket_count()}
                                                                    << command.level()));
  const std::vector<BucketEpoch> here = state_.Expand(transfer.set, transfer.level);
  for (const BucketEpoch& member : here) {
    const auto name = [&] { return "bucket " + ToString(BucketId{state_.level(), member.bucket}); };
    if (const std::optional<Row> row = state_.FindRow(member.bucket)) {
      return InvalidUpdate(id,
                           name() + " is " + std::string(RowStatusName(row->status)) + " already");
    }
    // Without this a delayed order would take a bucket that has moved on.
    if (const Epoch own = state_.FindMarks(member.bucket).own; own > member.epoch) {
      return FailedPrecondition(Reason::kStaleEpoch,
                                name() + " was on this shard at epoch " +
                                    std::to_string(own.value()) + "; the transfer has epoch " +
                                    std::to_string(member.epoch.value()),
                                {.epoch = own});
    }
  }
  DropPartialRefillIn(here);
  DeleteRanges(here);
  for (const BucketEpoch& member : here) {
    state_.SetRow(member.bucket,
                  {.status = RowStatus::kReceiving, .epoch = member.epoch.Next(), .transfer = id});
  }
  state_.AddIncoming(std::move(transfer));
  return OkStatus();
}

Status Commands::Resume(const v1::Resume& command) {
  const TransferId id = etalon::FromProto(command.id());
  const auto it = state_.incoming().find(id);
  if (it == state_.incoming().end()) return InvalidUpdate(id, "no bucket is part of it");
  if (Term(command.source_term()) <= it->second.source_term()) return OkStatus();
  Incoming next = it->second;
  next.position.source_term = Term(command.source_term());
  state_.UpdateIncoming(next);
  return OkStatus();
}

Status Commands::CheckRecords(std::span<const ChunkRecord> records, const TransferId& id) const {
  std::optional<std::uint32_t> checked;  // Most records are in the bucket of the one before.
  for (const ChunkRecord& record : records) {
    if (!record.range_end.empty()) {
      ETALON_RETURN_IF_ERROR(CheckForwardedRange(record, id, state_));
      continue;
    }
    const auto parts = store::ParseDataKey(record.key, state_.bucket_count());
    if (!parts.ok()) return parts.status();
    if (const std::uint32_t bucket = state_.BucketAt(parts->value); checked != bucket) {
      const std::optional<Row> row = state_.FindRow(bucket);
      if (!row || row->transfer != id)
        return DataLoss("a record is outside the buckets being transferred");
      checked = bucket;
    }
    if (parts->sharding_key && !state_.stores_sharding_keys()) {
      return DataLoss("a record has a sharding key, which the format in force does not allow");
    }
    if (parts->space != store::kRequestSpace) continue;
    std::string_view result;
    if (!ParseRequestKey(record.key)) return DataLoss("the key of a request ID is corrupt");
    if (record.tombstone) continue;
    ETALON_RETURN_IF_ERROR(ParseRequestValue(record.value, &result).status());
    v1::RequestResult parsed;
    if (!parsed.ParseFromArray(result.data(), static_cast<int>(result.size()))) {
      return DataLoss("the stored result of a request ID is corrupt");
    }
  }
  return OkStatus();
}

Status Commands::CheckTable(const v1::TableFile& table, const Incoming& transfer) const {
  if (state_.header().version() < kTableChunkFormat) {
    return DataLoss("the format in force does not allow tables");
  }
  if (table.first_key() < transfer.position.watermark) {
    return DataLoss("a table overlaps the records that were copied before");
  }
  for (const auto* buckets : {&table.keyed_buckets(), &table.keyless_buckets()}) {
    for (const std::uint32_t bucket : *buckets) {
      if (bucket >= state_.bucket_count()) return DataLoss("a table names an unknown bucket");
    }
  }
  const ChunkRecord bounds[] = {{table.first_key(), {}, false, 0},
                                {table.last_key(), {}, false, 0}};
  return CheckRecords(bounds, transfer.id);
}

void Commands::PutRecords(std::span<const ChunkRecord> records) {
  for (const ChunkRecord& record : records) {
    if (!record.range_end.empty()) {
      changes_.batch().DeleteRange(std::string(record.key), std::string(record.range_end));
    } else if (const std::optional<RequestKey> request = ParseRequestKey(record.key)) {
      if (record.tombstone || record.life_millis == 0) {
        const LogTime now = state_.log_time();
        if (requests_.Find(*request, now)) requests_.Put(*request, now, {});  // its life ends here
        continue;
      }
      std::string_view result;
      ETALON_CHECK(ParseRequestValue(record.value, &result).ok(), "records are checked before");
      // Life goes on in our own log time.
      requests_.Put(*request, EndOfLife(state_.log_time(), record.life_millis), result);
    } else if (record.tombstone) {
      changes_.batch().Delete(std::string(record.key));
    } else {
      state_.PutRecord(store::BaseBucketOf(record.key), std::string(record.key),
                       std::string(record.value));
    }
  }
}

Status Commands::Take(const v1::Chunk& command) {
  const TransferId id = etalon::FromProto(command.id());
  const auto it = state_.incoming().find(id);
  if (it == state_.incoming().end()) {
    return FailedPrecondition(
        Reason::kUnknownTransfer,
        "transfer " + ToString(id) + " is not an incoming transfer of this shard");
  }
  Incoming next = it->second;
  if (command.number() != 0 && command.number() < next.next_number) return OkStatus();  // again
  // All rows of a set have one status.
  const Row row = *state_.FindRow(next.set.front().bucket);
  if (row.status != RowStatus::kReceiving || next.prepared) {
    return InvalidUpdate(id, "accepts no more chunks");
  }
  const auto mismatch = [&](std::string_view what) {
    return DataLoss("transfer " + ToString(id) + ": chunk " + std::to_string(command.number()) +
                    ": " + std::string(what));
  };
  // Two leaders of the source give the same numbers to different chunks.
  const Term sender = command.has_position() ? Term(command.position().source_term()) : id.term;
  if (sender != next.source_term()) {
    return InvalidUpdate(id, "the chunk is from another leader of the source");
  }
  if (next.mismatch) return mismatch("earlier chunks do not match what the source sent");
  if (command.number() != next.next_number) {
    return FailedPrecondition(
        Reason::kTransferPending,
        "transfer " + ToString(id) + " needs chunk " + std::to_string(next.next_number) + " next",
        {.number = next.next_number});
  }
  // Damaged on its way: the source's bytes may be right.
  if (Crc32c(command.payload()) != command.crc()) return mismatch("its checksum is wrong");

  // From here on the same bytes would come again, so a fault is remembered.
  const auto remember = [&](std::string_view what) {
    next = it->second;
    next.mismatch = true;
    state_.UpdateIncoming(next);
    return mismatch(what);
  };
  const std::optional<std::vector<ChunkRecord>> records =
      ParseChunkRecords(command.table() ? std::string_view() : command.payload());
  if (!records) return remember("it cannot be parsed");
  const std::optional<v1::TableFile> table = TableOf(command);
  if (command.table()) {
    if (!table || command.last()) return remember("it is not a valid table chunk");
    if (const Status bad = CheckTable(*table, next); !bad.ok()) return remember(bad.message());
    if (command.position().watermark() <= table->last_key()) {
      return remember("its table reaches beyond the watermark");
    }
    next.records += table->records();
    next.bytes += table->bytes();
    state_.AddTable(*table);
  }
  if (const Status bad = CheckRecords(*records, id); !bad.ok()) return remember(bad.message());
  ++next.next_number;
  if (command.has_position()) next.position = FromProto(command.position());
  next.hash = ChainChunk(next.hash, command.number(), command.crc());
  next.records += records->size();
  for (const ChunkRecord& record : *records) {
    next.bytes += record.key.size() + record.value.size() + record.range_end.size();
    // Whether it would delete from a later table depends on each replica's checkpoints.
    if (command.has_position() && record.range_end > next.position.watermark) {
      return remember("a deleted range reaches beyond the watermark");
    }
  }
  if (command.last()) {
    if (command.hash() != next.hash || command.records() != next.records ||
        command.bytes() != next.bytes) {
      return remember("the total hash or counts do not match the source");
    }
    next.prepared = true;
    if (state_.header().version() >= kJournalFormat) {
      next.source_history = FromProto(command.source_history());
    }
  }
  // The IDs and records that have expired at the source must count as expired here too.
  state_.time().Import(command);
  PutRecords(*records);
  state_.UpdateIncoming(next);
  return OkStatus();
}

Status Commands::Step(const v1::TransferStep& command, Position at) {
  const TransferId id = etalon::FromProto(command.id());
  if (const auto it = state_.outgoing().find(id); it != state_.outgoing().end()) {
    return StepAtSource(command, at, it->second);
  }
  if (const auto it = state_.incoming().find(id); it != state_.incoming().end()) {
    return StepAtTarget(command, it->second);
  }
  return InvalidUpdate(id, "no bucket is part of it");
}

Status Commands::StepAtSource(const v1::TransferStep& command, Position at,
                              const Outgoing& transfer) {
  const TransferId id = transfer.id;
  const std::vector<BucketEpoch> set = transfer.set;
  Outgoing next = transfer;
  const auto kind = command.kind();
  if (kind == v1::TransferStep::FORWARDED && next.resumable &&
      AllAre(set, id, RowStatus::kActive)) {
    next.forwarded_index = std::max(next.forwarded_index, LogIndex(command.forwarded_index()));
    next.sent_bytes = command.sent_bytes();
    next.interrupted_at = {};
    ForwardJournal::Trim(id, next.forwarded_index, &changes_.batch());
    state_.SetOutgoing(std::move(next));
    return OkStatus();
  }
  if (kind == v1::TransferStep::SENDING && AllAre(set, id, RowStatus::kActive)) {
    SetStatus(set, RowStatus::kSending);
    next.sending_index = at.index;
    // The last chunk is sent after this entry, so it brings the target at least this time.
    next.frozen_at = state_.collection_time();
    SplitSending(next);
    state_.SetOutgoing(std::move(next));
    return OkStatus();
  }
  if (kind == v1::TransferStep::SENT && AllAre(set, id, RowStatus::kSending)) {
    for (const BucketEpoch& member : set) {
      Marks marks = state_.FindMarks(member.bucket);
      marks.left_epoch = member.epoch;
      marks.left = id;
      marks.left_to = transfer.target;
      state_.SetMarks(member.bucket, marks);
    }
    SetStatus(set, RowStatus::kSent);
    state_.journal().Mark(v1::JournalMarker::LEFT, next.level, set, next.target,
                          command.target_history());
    SplitSent(next);
    state_.SetOutgoing(std::move(next));
    return OkStatus();
  }
  if (kind == v1::TransferStep::ABORT &&
      (AllAre(set, id, RowStatus::kActive) || AllAre(set, id, RowStatus::kSending))) {
    Abort(id, command.why());
    return OkStatus();
  }
  if (kind == v1::TransferStep::SOURCE_GARBAGE && AllAre(set, id, RowStatus::kSent)) {
    SetStatus(set, RowStatus::kGarbage);
    state_.SetOutgoing(std::move(next));
    return OkStatus();
  }
  if (kind == v1::TransferStep::TAKE_BACK && AllAre(set, id, RowStatus::kSent)) {
    return TakeBack(transfer, command.own_seen());
  }
  if (kind == v1::TransferStep::QUARANTINE && AllAre(set, id, RowStatus::kSent)) {
    QuarantineSet(set);
    state_.EraseOutgoing(id);
    SplitTakenBack(next);
    return OkStatus();
  }
  if (kind == v1::TransferStep::REMOVE && AllAre(set, id, RowStatus::kGarbage)) {
    RemoveRows(set);
    state_.EraseOutgoing(id);
    return OkStatus();
  }
  return InvalidUpdate(
      id, v1::TransferStep::Kind_Name(command.kind()) + " does not match the state of its buckets");
}

Status Commands::StepAtTarget(const v1::TransferStep& command, const Incoming& transfer) {
  const TransferId id = transfer.id;
  const std::vector<BucketEpoch> here = state_.Expand(transfer.set, transfer.level);
  const auto kind = command.kind();
  if (kind == v1::TransferStep::ACTIVATE && AllAre(here, id, RowStatus::kReceiving) &&
      transfer.prepared) {
    for (const BucketEpoch& member : here) Own(member.bucket, member.epoch.Next());
    state_.journal().Mark(v1::JournalMarker::ARRIVED, transfer.level, transfer.set, id.source,
                          ToProto(transfer.source_history));
    state_.EraseIncoming(id);
    return OkStatus();
  }
  if (kind == v1::TransferStep::SERVE && AllAre(here, id, RowStatus::kReceiving) &&
      transfer.prepared) {
    return Serve(transfer, command.own_seen());
  }
  if (kind == v1::TransferStep::QUARANTINE && AllAre(here, id, RowStatus::kReceiving) &&
      transfer.prepared) {
    QuarantineSet(here);
    state_.EraseIncoming(id);
    return OkStatus();
  }
  // One that was judged on "not prepared" must find it so.
  if (kind == v1::TransferStep::TARGET_GARBAGE && AllAre(here, id, RowStatus::kReceiving) &&
      !(command.only_unprepared() && transfer.prepared)) {
    SetStatus(here, RowStatus::kGarbage);
    if (transfer.prepared) {
      state_.journal().Mark(v1::JournalMarker::DISCARDED, transfer.level, transfer.set);
    }
    state_.UpdateIncoming(transfer);
    return OkStatus();
  }
  if (kind == v1::TransferStep::REMOVE && AllAre(here, id, RowStatus::kGarbage)) {
    RemoveRows(here);
    state_.EraseIncoming(id);
    return OkStatus();
  }
  return InvalidUpdate(
      id, v1::TransferStep::Kind_Name(command.kind()) + " does not match the state of its buckets");
}

void Commands::Abort(const TransferId& id, std::string_view why) {
  const Outgoing transfer = state_.outgoing().at(id);
  bool frozen = false;
  for (const BucketEpoch& member : transfer.set) {
    Row row = *state_.FindRow(member.bucket);
    frozen = row.status == RowStatus::kSending;
    row.status = RowStatus::kActive;
    row.transfer = {};
    state_.SetRow(member.bucket, row);
  }
  state_.EraseOutgoing(id);
  if (frozen) state_.AddAbortedFreeze(id);
  SplitAborted(transfer, frozen, why);
}

void Commands::RemoveRows(const std::vector<BucketEpoch>& set) {
  for (const BucketEpoch& member : set) state_.EraseRow(member.bucket);
  DeleteRanges(set);
}

void Commands::DeleteRanges(const std::vector<BucketEpoch>& set) {
  std::vector<store::KeyRange> ranges;
  ranges.reserve(set.size());
  for (const BucketEpoch& member : set) {
    ranges.push_back(
        store::BucketRange(BucketId{state_.level(), member.bucket}, state_.bucket_count()));
  }
  std::sort(ranges.begin(), ranges.end(),
            [](const store::KeyRange& a, const store::KeyRange& b) { return a.begin < b.begin; });
  // Neighbours become one range: each delete costs every later read of the store a little.
  std::size_t kept = 0;
  for (std::size_t i = 1; i < ranges.size(); ++i) {
    if (ranges[i].begin == ranges[kept].end) {
      ranges[kept].end = std::move(ranges[i].end);
    } else if (++kept != i) {
      ranges[kept] = std::move(ranges[i]);
    }
  }
  ranges.resize(kept + 1);
  for (store::KeyRange& range : ranges) {
    requests_.Forget(range);
    changes_.batch().DeleteRange(std::move(range.begin), std::move(range.end));
  }
}

}  // namespace etalon::bucket
