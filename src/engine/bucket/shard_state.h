// The replicated state of one shard except its records: mirrored in memory, each change also put
// into the pending batch and told to the observer after it is written. Who may change what when is
// commands.h's matter; here only the table of bucket states is enforced.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/division.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/bucket_table.h"
#include "engine/bucket/change_journal.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/record_kinds.h"
#include "engine/bucket/rows.h"
#include "engine/bucket/shard_time.h"
#include "engine/store/store.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/log.pb.h"
#include "etalon/v1/topology.pb.h"
#include "proto/format.h"
#include "proto/spaces.h"

namespace etalon::bucket {

// Routers keep epochs in 47 bits.
inline constexpr std::uint64_t kEpochEnd = std::uint64_t{1} << 47;

class ShardState {
 public:
  // Empty; `changes` must outlive it.
  explicit ShardState(Changes& changes) : changes_(changes) {}
  ShardState(const ShardState&) = delete;
  ShardState& operator=(const ShardState&) = delete;

  // Into an empty one. Errors as StateMachine::Load.
  Status Load(const store::Snapshot& snapshot);

  // ---- what it is ----
  const v1::StateHeader& header() const { return header_; }
  const std::vector<v1::MemberInfo>& members() const { return members_; }
  ShardUid shard() const { return ShardUid(header_.shard()); }
  LogTime log_time() const { return LogTime(header_.log_time_millis()); }
  const ShardTime& time() const { return time_; }
  const ChangeJournal& journal() const { return journal_; }
  bool has_collection_time() const { return header_.version() >= kCollectionTimeFormat; }
  UnixTime collection_time() const { return FromUnixMicros(header_.collection_time_micros()); }
  UnixTime logged_settled_time() const { return FromUnixMicros(header_.settled_time_micros()); }
  UnixTime expiry_floor() const { return FromUnixMicros(header_.expiry_floor_micros()); }
  std::uint8_t level() const { return static_cast<std::uint8_t>(header_.level()); }
  bool retired() const { return header_.retired(); }
  const v1::Topology& topology() const { return topology_; }
  const v1::Settings& settings() const { return settings_; }
  std::uint32_t bucket_count() const { return topology_.bucket_count(); }
  std::uint64_t modulus() const { return std::uint64_t{bucket_count()} << level(); }
  std::uint32_t BucketAt(RoutingValue v) const {
    return static_cast<std::uint32_t>(Divide(v.value(), modulus()).remainder);
  }
  // The bucket of level 0.
  std::uint32_t BaseBucketAt(RoutingValue v) const {
    return static_cast<std::uint32_t>(Divide(v.value(), bucket_count()).remainder);
  }
  // Whether the format in force makes the sharding key part of a record's identity.
  bool stores_sharding_keys() const { return header_.version() >= kShardingKeyFormat; }
  // The call's sharding key, if it has one and the format in force uses it.
  std::optional<std::string_view> ShardingKeyOf(const v1::Call& call) const {
    if (!stores_sharding_keys() || !call.has_sharding_key()) return std::nullopt;
    return call.sharding_key();
  }
  bool MayHold(std::uint32_t base_bucket, RecordKind kind) const {
    return stores_sharding_keys() ? kinds_.MayHold(base_bucket, kind)
                                  : kind == RecordKind::kKeyless;
  }
  const BucketTable& buckets() const { return buckets_; }
  BucketTable::Rows rows() const { return buckets_.rows(); }
  const std::map<TransferId, Outgoing>& outgoing() const { return outgoing_; }
  const std::map<TransferId, Incoming>& incoming() const { return incoming_; }
  const std::map<std::string, SplitTask>& splits() const { return splits_; }
  std::optional<Row> FindRow(std::uint32_t bucket) const { return buckets_.FindRow(bucket); }
  Marks FindMarks(std::uint32_t bucket) const { return buckets_.FindMarks(bucket); }
  std::uint64_t CountOf(RowStatus status) const { return buckets_.CountOf(status); }
  bool locked() const { return locked_; }
  const v1::EarlierHistory& earlier_history() const { return earlier_history_; }
  bool FreezeAborted(const TransferId& id) const;  // As StateMachine's.
  // Set if the shard was bootstrapped for a restore.
  const std::optional<v1::RestoreState>& restore() const { return restore_; }
  const v1::RestoreSchema& restore_schema() const { return restore_schema_; }
  bool restoring() const { return restore_ && restore_->phase() != v1::RestoreState::DONE; }
  const v1::RefillState& refill() const { return header_.refill(); }
  // The task that is neither Done nor Aborted; null: none. There is at most one.
  const SplitTask* OpenSplit() const;
  Result<SpaceId> FindSpace(std::string_view name) const;
  std::string_view SpaceName(SpaceId space) const;  // empty: no such space
  // Both as StateMachine's.
  const std::shared_ptr<const TtlSpaces>& ttl_spaces() const { return ttl_spaces_; }
  const SpaceSet& purging_spaces() const { return purging_spaces_; }
  UnixTime SettledTime(RoutingValue v) const;

  // The buckets of our level that a bucket of a lower one stands for, ascending.
  std::vector<std::uint32_t> Expand(std::uint32_t bucket, std::uint8_t level) const;
  // The same for a set, with its epochs; sorted by bucket.
  std::vector<BucketEpoch> Expand(const std::vector<BucketEpoch>& set, std::uint8_t level) const;

  // As StateMachine's.
  Status CheckWrite(RoutingValue v, Epoch named) const;
  Status CheckRead(RoutingValue v, Epoch named) const;
  Status CheckLevel(const v1::Call& call) const;

  // ---- changes ----
  void SetApplied(LogIndex index, Term term);
  // Only the first nonce of the applied term counts.
  void AddTermNonce(std::uint64_t nonce);
  // Does nothing below format 6.
  void AddAbortedFreeze(const TransferId& id);
  ShardTime& time() { return time_; }
  ChangeJournal& journal() { return journal_; }
  void SetMembers(std::vector<v1::MemberInfo> members);
  // `format` is above the one in force.
  void RaiseFormat(std::uint32_t format);
  // Puts a record into the batch. Every record is written by one of these, so that MayHold stays
  // true.
  void PutRecord(std::uint32_t base_bucket, std::string key, std::string value);
  // Its buckets must be below the bucket count.
  void AddTable(const v1::TableFile& table);
  void SetRetired() { header_.set_retired(true); }
  // To be called before the batch is written: the header and the changed pages of buckets, each
  // once for all that the batch holds.
  void FinishBatch();

  // The transition must be in the table.
  void SetRow(std::uint32_t bucket, const Row& row);
  void EraseRow(std::uint32_t bucket);
  void SetMarks(std::uint32_t bucket, const Marks& marks);
  void SetOutgoing(Outgoing transfer);
  void EraseOutgoing(const TransferId& id);
  void AddIncoming(Incoming transfer);
  void UpdateIncoming(const Incoming& transfer);  // its set stays as it is
  void EraseIncoming(const TransferId& id);
  void SetSplit(SplitTask task);
  void SetTopology(v1::Topology topology);
  void SetSettings(v1::Settings settings);
  void SetRestore(v1::RestoreState restore);
  void SetRestoreSchema(v1::RestoreSchema schema);
  void SetRefill(v1::RefillState refill) { *header_.mutable_refill() = std::move(refill); }
  // Each row and mark r is copied to r + M, r + 2M, ... up to that level, which must be above ours
  // and within kModulusCap.
  void Rebase(std::uint8_t level);

  // For FormState: sets identity and version; a first bucket, ACTIVE at epoch 1, of which nobody is
  // told.
  void Form(CollectionId collection, ShardUid shard, std::uint32_t version);
  void FormBucket(std::uint32_t bucket);

 private:
  void NoteKind(std::uint32_t base_bucket, std::string_view key);
  void IndexTopology();
  void IndexSettings();
  Status CheckLoaded() const;
  // A bucket without a row, or whose row says that it is somewhere else.
  Status Elsewhere(std::uint32_t bucket) const;
  Status CheckEpoch(std::uint32_t bucket, Epoch here, Epoch named) const;

  Changes& changes_;
  v1::StateHeader header_;  // without the members
  ShardTime time_{header_};
  std::vector<v1::MemberInfo> members_;
  v1::Topology topology_;
  ChangeJournal journal_{header_, topology_, changes_};
  v1::Settings settings_;
  BucketTable buckets_;
  RecordKinds kinds_;
  std::map<TransferId, Outgoing> outgoing_;
  std::map<TransferId, Incoming> incoming_;
  std::map<std::string, SplitTask> splits_;
  std::optional<v1::RestoreState> restore_;
  v1::RestoreSchema restore_schema_;
  v1::AbortedFreezes aborted_freezes_;
  v1::EarlierHistory earlier_history_;
  // Follow from the above.
  std::map<std::string, SpaceId, std::less<>> spaces_;
  std::map<SpaceId, std::string> space_names_;
  std::shared_ptr<const TtlSpaces> ttl_spaces_;
  std::set<std::string, std::less<>> closed_spaces_;  // `spaces_` has only the open ones.
  SpaceSet purging_spaces_;
  bool locked_ = false;
};

}  // namespace etalon::bucket
