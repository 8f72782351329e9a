#include "engine/bucket/shard_state.h"

#include <algorithm>
#include <optional>

#include "common/check.h"
#include "engine/bucket/forward_journal.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/restore.h"
#include "engine/bucket/table_chunks.h"
#include "engine/bucket/transitions.h"
#include "proto/wire.h"

namespace etalon::bucket {

const SplitTask* ShardState::OpenSplit() const {
  for (const auto& [name, task] : splits_) {
    if (task.state != SplitState::kDone && task.state != SplitState::kAborted) return &task;
  }
  return nullptr;
}

Result<SpaceId> ShardState::FindSpace(std::string_view name) const {
  const auto it = spaces_.find(name);
  if (it != spaces_.end()) return it->second;
  if (closed_spaces_.contains(name)) return SpaceIsClosed(name);
  std::string names;
  for (const auto& [known, number] : spaces_) names.append(names.empty() ? "" : ", ").append(known);
  return InvalidArgument("there is no space \"" + std::string(name.substr(0, 64)) +
                             "\"; available spaces: " + (names.empty() ? "none" : names) +
                             ". Declare it in spec.spaces",
                         Reason::kUnknownSpace);
}

std::string_view ShardState::SpaceName(SpaceId space) const {
  const auto it = space_names_.find(space);
  return it == space_names_.end() ? std::string_view() : it->second;
}

// The last chunk gives the target a time that is not before the freeze, but nothing later.
UnixTime ShardState::SettledTime(RoutingValue v) const {
  const std::optional<Row> row = outgoing_.empty() ? std::nullopt : FindRow(BucketAt(v));
  const bool frozen = row && row->status == RowStatus::kSending;
  if (!frozen) return collection_time();
  return std::min(outgoing_.at(row->transfer).frozen_at, collection_time());
}

std::vector<std::uint32_t> ShardState::Expand(std::uint32_t bucket, std::uint8_t at) const {
  ETALON_CHECK(at <= level(), "only a bucket of a lower level can be expanded");
  std::vector<std::uint32_t> out;
  const std::uint64_t step = std::uint64_t{bucket_count()} << at;
  for (std::uint64_t b = bucket; b < modulus(); b += step) {
    out.push_back(static_cast<std::uint32_t>(b));
  }
  return out;
}

std::vector<BucketEpoch> ShardState::Expand(const std::vector<BucketEpoch>& set,
                                            std::uint8_t at) const {
  std::vector<BucketEpoch> out;
  out.reserve(set.size() << (level() - at));
  for (const BucketEpoch& member : set) {
    for (const std::uint32_t bucket : Expand(member.bucket, at)) {
      out.push_back({bucket, member.epoch});
    }
  }
  std::sort(out.begin(), out.end(),
            [](const BucketEpoch& a, const BucketEpoch& b) { return a.bucket < b.bucket; });
  return out;
}

Status ShardState::Elsewhere(std::uint32_t bucket) const {
  Hint hint;
  const Marks marks = FindMarks(bucket);
  if (marks.left_to && marks.left_epoch >= marks.own) {
    hint.destination = marks.left_to;
    hint.epoch = marks.left_epoch.Next();
    hint.number = level();
  }
  return Aborted(Reason::kWrongBucket,
                 "bucket " + ToString(BucketId{level(), bucket}) + " is not on this shard",
                 std::move(hint));
}

Status ShardState::CheckEpoch(std::uint32_t bucket, Epoch here, Epoch named) const {
  if (!named || named == here) return OkStatus();
  const std::string text = "bucket " + ToString(BucketId{level(), bucket}) + " has epoch " +
                           std::to_string(here.value()) +
                           " on this shard, but the call has epoch " +
                           std::to_string(named.value());
  // The caller knows of a newer owner than us.
  if (named > here) return Aborted(Reason::kWrongBucket, text);
  return Aborted(Reason::kStaleEpoch, text,
                 {.destination = shard(), .epoch = here, .number = level()});
}

Status ShardState::CheckWrite(RoutingValue v, Epoch named) const {
  if (restoring()) return StillRestoring();
  const std::uint32_t bucket = BucketAt(v);
  const std::optional<Row> row = FindRow(bucket);
  if (!row) return Elsewhere(bucket);
  switch (row->status) {
    case RowStatus::kActive:
    case RowStatus::kPinned:
      return CheckEpoch(bucket, row->epoch, named);
    case RowStatus::kSending:
      return Unavailable(Reason::kTransferIsInProgress,
                         "bucket " + ToString(BucketId{level(), bucket}) +
                             " is finishing a transfer; writes are paused");
    case RowStatus::kSent:
    case RowStatus::kReceiving:
    case RowStatus::kGarbage:
    case RowStatus::kQuarantined:
      break;
  }
  return CheckRead(v, named);  // neither reads nor writes, for one reason
}

Status ShardState::CheckRead(RoutingValue v, Epoch named) const {
  if (restoring()) return StillRestoring();
  const std::uint32_t bucket = BucketAt(v);
  const std::optional<Row> row = FindRow(bucket);
  if (!row) return Elsewhere(bucket);
  switch (row->status) {
    case RowStatus::kActive:
    case RowStatus::kPinned:
    case RowStatus::kSending:
      return CheckEpoch(bucket, row->epoch, named);
    case RowStatus::kSent:
    case RowStatus::kGarbage:
      return Elsewhere(bucket);
    case RowStatus::kReceiving:
      return Unavailable(Reason::kTransferIsInProgress,
                         "bucket " + ToString(BucketId{level(), bucket}) +
                             " is being received from another shard");
    case RowStatus::kQuarantined:
      break;
  }
  return FailedPrecondition(Reason::kQuarantined,
                            "bucket " + ToString(BucketId{level(), bucket}) +
                                " is quarantined: another shard has owned it at epoch " +
                                std::to_string(row->own_seen.value()) +
                                ". Compare both copies, then release or drop this one");
}

Status ShardState::CheckLevel(const v1::Call& call) const {
  if (!call.has_level() || level() <= call.level()) return OkStatus();
  return Aborted(Reason::kBucketOutOfRange,
                 "the call addresses a bucket at level " + std::to_string(call.level()) +
                     ", but this shard has advanced to level " + std::to_string(level()),
                 {.number = level()});
}

void ShardState::SetApplied(LogIndex index, Term term) {
  if (term.value() != header_.applied_term() && header_.version() >= kRollbackFormat) {
    for (auto& [id, transfer] : outgoing_) {
      if (!transfer.resumable || transfer.sending_index || transfer.interrupted_at) continue;
      transfer.interrupted_at = index;
      changes_.batch().Put(OutgoingKey(id), ToProto(transfer).SerializeAsString());
    }
  }
  header_.set_applied_index(index.value());
  header_.set_applied_term(term.value());
  if (header_.has_history() && header_.history().term() == term.value()) {
    header_.mutable_history()->set_last_index(index.value());
  }
}

void ShardState::AddTermNonce(std::uint64_t nonce) {
  if (nonce == 0 || header_.history().term() == header_.applied_term()) return;
  v1::HistoryDigest& history = *header_.mutable_history();
  // A scan may have seen writes that a forced recovery has lost.
  if (history.term() < header_.recovered_term() &&
      header_.applied_term() >= header_.recovered_term())
    journal_.MarkResetOfAll();
  if (history.term() != 0) {
    // A replica that has missed more terms cannot be verified, and counts as diverged.
    constexpr int kRememberedTerms = 4096;
    auto& terms = *earlier_history_.mutable_terms();
    if (terms.size() == kRememberedTerms) terms.DeleteSubrange(0, 1);
    *terms.Add() = history;
    changes_.batch().Put(EarlierHistoryKey(), earlier_history_.SerializeAsString());
  }
  history.set_last_index(header_.applied_index());
  history.set_term(header_.applied_term());
  history.set_digest(history.digest() ^ nonce);
}

void ShardState::AddAbortedFreeze(const TransferId& id) {
  // A target that asks about an older one keeps its copy and raises an alert.
  constexpr int kRemembered = 1024;
  if (header_.version() < kRollbackFormat) return;
  auto& ids = *aborted_freezes_.mutable_ids();
  if (ids.size() == kRemembered) ids.DeleteSubrange(0, 1);
  *ids.Add() = etalon::ToProto(id);
  changes_.batch().Put(AbortedFreezesKey(), aborted_freezes_.SerializeAsString());
}

bool ShardState::FreezeAborted(const TransferId& id) const {
  const auto& ids = aborted_freezes_.ids();
  return std::any_of(ids.begin(), ids.end(),
                     [&](const v1::TransferId& each) { return etalon::FromProto(each) == id; });
}

void ShardState::SetMembers(std::vector<v1::MemberInfo> members) { members_ = std::move(members); }

void ShardState::RaiseFormat(std::uint32_t format) {
  // Reading the buckets to find the empty ones would block the loop.
  if (!stores_sharding_keys()) {
    for (const auto& [bucket, row] : rows()) {
      kinds_.Add(BaseBucketAt(RoutingValue(bucket)), RecordKind::kKeyless);
    }
  }
  time_.OnRaisingFormat(format);
  header_.set_version(format);
}

void ShardState::NoteKind(std::uint32_t base_bucket, std::string_view key) {
  if (stores_sharding_keys()) {
    kinds_.Add(base_bucket, store::HasShardingKey(key) ? RecordKind::kKeyed : RecordKind::kKeyless);
  }
}

void ShardState::PutRecord(std::uint32_t base_bucket, std::string key, std::string value) {
  NoteKind(base_bucket, key);
  changes_.batch().Put(std::move(key), std::move(value));
}

void ShardState::AddTable(const v1::TableFile& table) {
  for (const std::uint32_t bucket : table.keyed_buckets()) kinds_.Add(bucket, RecordKind::kKeyed);
  for (const std::uint32_t bucket : table.keyless_buckets())
    kinds_.Add(bucket, RecordKind::kKeyless);
  changes_.batch().AddTable({TablePath(table.id()), table.last_key()});
}

void ShardState::FinishBatch() {
  v1::StateHeader header = header_;
  for (const v1::MemberInfo& member : members_) *header.add_members() = member;
  changes_.batch().Put(HeaderKey(), header.SerializeAsString());
  buckets_.PutChanged(&changes_.batch());
  kinds_.PutChanged(&changes_.batch());
}

void ShardState::SetRow(std::uint32_t bucket, const Row& row) {
  const std::optional<Row> old = FindRow(bucket);
  const std::optional<RowStatus> from = old ? std::optional(old->status) : std::nullopt;
  ETALON_CHECK(from == row.status || MayBecome(from, row.status),
               "a row changes by the table of bucket states only");
  buckets_.SetRow(bucket, row);
  changes_.Tell({.kind = Event::Kind::kRow, .bucket = bucket});
}

void ShardState::EraseRow(std::uint32_t bucket) {
  const std::optional<Row> row = FindRow(bucket);
  ETALON_CHECK(row && MayBecome(row->status, std::nullopt),
               "a row goes by the table of bucket states only");
  buckets_.SetRow(bucket, std::nullopt);
  changes_.Tell({.kind = Event::Kind::kRow, .bucket = bucket});
}

void ShardState::SetMarks(std::uint32_t bucket, const Marks& marks) {
  buckets_.SetMarks(bucket, marks);
}

void ShardState::SetOutgoing(Outgoing transfer) {
  const TransferId id = transfer.id;
  const bool opened = transfer.target && !outgoing_.contains(id);
  changes_.batch().Put(OutgoingKey(id), ToProto(transfer).SerializeAsString());
  outgoing_[id] = std::move(transfer);
  if (opened) changes_.Tell({.kind = Event::Kind::kOpened, .transfer = id});
}

void ShardState::EraseOutgoing(const TransferId& id) {
  if (const auto erased = outgoing_.extract(id); erased && erased.mapped().resumable) {
    ForwardJournal::Trim(id, LogIndex(header_.applied_index()), &changes_.batch());
  }
  changes_.batch().Delete(OutgoingKey(id));
}

void ShardState::AddIncoming(Incoming transfer) {
  const TransferId id = transfer.id;
  changes_.batch().Put(IncomingSetKey(id), SetToProto(transfer).SerializeAsString());
  const auto [it, added] = incoming_.emplace(id, std::move(transfer));
  ETALON_CHECK(added, "a transfer arrives once");
  UpdateIncoming(it->second);
}

void ShardState::UpdateIncoming(const Incoming& transfer) {
  const auto it = incoming_.find(transfer.id);
  ETALON_CHECK(it != incoming_.end(), "only a known transfer can change");
  it->second.next_number = transfer.next_number;
  it->second.hash = transfer.hash;
  it->second.records = transfer.records;
  it->second.bytes = transfer.bytes;
  it->second.prepared = transfer.prepared;
  it->second.mismatch = transfer.mismatch;
  it->second.position = transfer.position;
  it->second.source_history = transfer.source_history;
  changes_.batch().Put(IncomingKey(transfer.id), ProgressToProto(transfer).SerializeAsString());
}

void ShardState::EraseIncoming(const TransferId& id) {
  incoming_.erase(id);
  changes_.batch().Delete(IncomingKey(id));
  changes_.batch().Delete(IncomingSetKey(id));
}

void ShardState::SetSplit(SplitTask task) {
  const std::string name = task.task;
  changes_.batch().Put(SplitKey(name), ToProto(task).SerializeAsString());
  splits_[name] = std::move(task);
}

void ShardState::SetTopology(v1::Topology topology) {
  topology_ = std::move(topology);
  IndexTopology();
  journal_.OnTopology();
  changes_.batch().Put(TopologyKey(), topology_.SerializeAsString());
  changes_.Tell({.kind = Event::Kind::kTopology});
}

void ShardState::IndexTopology() {
  spaces_.clear();
  closed_spaces_.clear();
  space_names_.clear();
  TtlSpaces with_ttl;
  for (const v1::Space& space : topology_.spaces()) {
    const SpaceId number(static_cast<std::uint16_t>(space.number()));
    if (space.closed()) {
      closed_spaces_.insert(space.name());
    } else {
      spaces_[space.name()] = number;
    }
    space_names_[number] = space.name();
    if (space.has_default_ttl_millis()) with_ttl[number] = space.default_ttl_millis();
  }
  ttl_spaces_ = with_ttl.empty() ? nullptr : std::make_shared<const TtlSpaces>(std::move(with_ttl));
  purging_spaces_.clear();
  for (const v1::DroppedSpace& space : topology_.dropped_spaces()) {
    if (space.state() != v1::DroppedSpace::PURGING) continue;
    purging_spaces_.emplace(static_cast<std::uint16_t>(space.number()));
  }
}

void ShardState::SetSettings(v1::Settings settings) {
  settings_ = std::move(settings);
  IndexSettings();
  changes_.batch().Put(SettingsKey(), settings_.SerializeAsString());
}

void ShardState::SetRestore(v1::RestoreState restore) {
  restore_ = std::move(restore);
  changes_.batch().Put(RestoreKey(), restore_->SerializeAsString());
}

void ShardState::SetRestoreSchema(v1::RestoreSchema schema) {
  restore_schema_ = std::move(schema);
  changes_.batch().Put(RestoreSchemaKey(), restore_schema_.SerializeAsString());
}

void ShardState::IndexSettings() {
  locked_ = std::any_of(
      settings_.shards().begin(), settings_.shards().end(),
      [this](const v1::ShardSettings& s) { return s.uid() == header_.shard() && s.locked(); });
}

void ShardState::Rebase(std::uint8_t to) {
  const std::uint64_t old_modulus = modulus();
  const std::uint64_t new_modulus = std::uint64_t{bucket_count()} << to;
  ETALON_CHECK(to > level() && new_modulus <= kModulusCap, "a rebase goes up, to the cap");
  buckets_.Repeat(static_cast<std::uint32_t>(old_modulus), static_cast<std::uint32_t>(new_modulus));
  header_.set_level(to);
  changes_.Tell({.kind = Event::Kind::kRebase});
}

void ShardState::Form(CollectionId collection, ShardUid shard, std::uint32_t version) {
  header_.set_collection(collection.value());
  header_.set_shard(shard.value());
  header_.set_version(version);
}

void ShardState::FormBucket(std::uint32_t bucket) {
  buckets_.SetMarks(bucket, {.own = Epoch(1)});
  buckets_.SetRow(bucket, Row{.status = RowStatus::kActive, .epoch = Epoch(1)});
}

}  // namespace etalon::bucket
