// The replicated state machine of one shard: a function of (state, entries). It reads no clock, no
// refs and no settings that are not in the log. State is kept in the store beside the records (one
// store write an apply group, the applied index in the same write) and mirrored in memory.
//
// Threads: the core executor only. Errors: a Status from Apply means that the store failed (disk
// full, corruption) or that this program is too old for an entry; what a command did wrong is in
// its own outcome.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/bucket_table.h"
#include "engine/bucket/call_reads.h"
#include "engine/bucket/change_journal.h"
#include "engine/bucket/checksum.h"
#include "engine/bucket/observer.h"
#include "engine/bucket/replay_hooks.h"
#include "engine/bucket/rows.h"
#include "engine/bucket/shard_time.h"
#include "engine/consensus/types.h"
#include "engine/store/store.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/log.pb.h"
#include "proto/format.h"
#include "proto/spaces.h"

namespace etalon::bucket {

class RequestIds;

// The version of the state machine is the data format (proto/format.h).
inline constexpr std::uint32_t kStateVersion = kMaxFormat;

// FAILED_PRECONDITION/FORMAT_TOO_OLD unless `format` is at most `max_format`, which is the highest
// that `who` supports.
Status CheckSupported(std::uint32_t format, std::uint32_t max_format, std::string_view who);

struct CallOutcome {
  Status status;
  std::string result;  // the function's serialized result
};

// What one entry did, in the order of the entries. An entry holds calls or one control command, or
// neither.
struct EntryOutcome {
  LogIndex index;
  Term term;
  std::vector<CallOutcome> calls;  // parallel to LogEntry.calls
  std::optional<Status> control;   // set if the entry held a control command
};

class StateMachine {
 public:
  // The state of a new shard, as metadata to be written into an empty store: applied index 1, term
  // 1 (the bootstrap of the log), rows ACTIVE in the request's ranges with epoch = own = 1.
  // INVALID_ARGUMENT for overlapping or out-of-range ranges, no members, a topology that does not
  // name the shard, wrong bucket counts.
  static Result<store::Batch> FormState(const v1::FormRequest& request);

  // Loads what the store holds. FAILED_PRECONDITION/UNFORMED for an empty store; NEWER_FORMAT;
  // DATA_LOSS.
  static Result<std::unique_ptr<StateMachine>> Load(store::Store& store, Observer& observer);
  // The same from a snapshot of a store that is not being written. It uses only the snapshot, so
  // it may run in the read pool. A load `for_replay` tolerates RequestIds::lost().
  static Result<std::unique_ptr<StateMachine>> Load(store::Store& store,
                                                    const store::Snapshot& snapshot,
                                                    Observer& observer, bool for_replay = false);
  ~StateMachine();
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;

  // Applies a group of committed entries in order. `members_after` is called for entries of kind
  // kMembers and gives the members that result, to be stored with the state. A version above
  // kStateVersion, or an unknown kind of entry, field, command, function or condition, is a
  // FAILED_PRECONDITION/NEWER_FORMAT status: this replica must stop, and the store has nothing of
  // that entry.
  //
  // The first entry must be the one after applied_index(). When the store refuses a write, its
  // status is returned and the write is kept: once the store is well again, call Apply with the
  // same entries, it goes on where it stopped and returns the outcomes of all. Until then rows may
  // be ahead of the store and of applied_index(): serve nothing. A read that fails with DATA_LOSS
  // is continued in the same way, and the store has nothing of its entry until then.
  using MembersAfter = std::function<std::vector<v1::MemberInfo>(const consensus::Entry&)>;
  Result<std::vector<EntryOutcome>> Apply(std::span<const consensus::Entry> entries,
                                          const MembersAfter& members_after);

  // For a replay on a disposable store. From now on a failed read does not stop Apply.
  void ContinueAfterFailedReads(ReplayHooks hooks);

  // ---- applied state; references live until the next Apply ----
  LogIndex applied_index() const;
  Term applied_term() const;
  std::uint64_t written_bytes() const;  // To the store, since Load. Not replicated.
  LogTime log_time() const;
  UnixTime collection_time() const;  // Zero before format 6.
  const ShardTime& time() const;
  const ChangeJournal& journal() const;
  UnixTime expiry_floor() const;  // Zero unless the collection was restored.
  // No write in this shard's records had a request ID with a later expiry, except for those that
  // FenceOfBackup covers. Zero before format 6.
  UnixTime LatestExpiry() const;
  std::uint32_t version() const;
  CollectionId collection() const;
  ShardUid shard() const;
  bool retired() const;
  Term recovered_term() const;  // Of the last forced quorum recovery; 0 if there was none.
  const v1::HistoryDigest& history() const;
  // What history() was at the end of an earlier term. Only the term is set if that is not on
  // record.
  v1::HistoryDigest HistoryAt(Term term) const;
  // All that HistoryAt has on record, by ascending term.
  const v1::EarlierHistory& earlier_history() const;
  // Whether it is one of the last 1,024 transfers that were aborted after SENDING in format 6.
  bool FreezeAborted(const TransferId& id) const;
  const std::vector<v1::MemberInfo>& members() const;
  const v1::Topology& topology() const;
  const v1::Settings& settings() const;
  std::uint32_t bucket_count() const;
  std::uint8_t level() const;
  std::uint64_t modulus() const { return std::uint64_t{bucket_count()} << level(); }
  std::uint32_t BucketAt(RoutingValue v) const {
    return static_cast<std::uint32_t>(v.value() % modulus());
  }

  const BucketTable& buckets() const;
  BucketTable::Rows rows() const { return buckets().rows(); }
  std::optional<Row> FindRow(std::uint32_t bucket) const { return buckets().FindRow(bucket); }
  Marks FindMarks(std::uint32_t bucket) const { return buckets().FindMarks(bucket); }
  const std::map<TransferId, Outgoing>& outgoing() const;
  const std::map<TransferId, Incoming>& incoming() const;
  const std::map<std::string, SplitTask>& splits() const;
  v1::BucketCounts counts() const;  // kept up to date, not counted anew
  bool locked() const;              // by the settings
  // Source or target of a split task that is not Done or Aborted (the target: while it
  // arrives).
  bool busy_with_split() const;
  // Set if the shard was bootstrapped for a restore.
  const std::optional<v1::RestoreState>& restore() const;
  const v1::RestoreSchema& restore_schema() const;
  const v1::RefillState& refill() const;
  const RequestIds& requests() const;    // lives as long as this machine
  std::size_t live_request_ids() const;  // about 80 bytes of memory each; with some that are over

  // ---- checks that a leader makes before it proposes; the same ones decide at apply ----
  // OK, or why a write of this routing value cannot be applied now: WRONG_BUCKET (with the
  // destination and its epoch when `left` knows it), TRANSFER_IS_IN_PROGRESS, QUARANTINED.
  Status CheckWrite(RoutingValue v, Epoch named) const;
  Status CheckRead(RoutingValue v, Epoch named) const;
  // ABORTED/BUCKET_OUT_OF_RANGE when the call means a whole bucket (Call.level) that is none of
  // this shard's any more, because its modulus has doubled; hint.number = the level now.
  Status CheckLevel(const v1::Call& call) const;
  // Whether the call's function and arguments are well-formed, its spaces exist and its sizes are
  // within the limits (value 1 MiB, transaction 4 MiB, key 4 KiB), and whether the format in force
  // allows it. Writes only. A retry of an applied call passes although its space is closed.
  Status CheckArguments(const v1::Call& call) const;
  // Space number of a name; NOT_FOUND/UNKNOWN_SPACE with the names there are.
  Result<SpaceId> FindSpace(std::string_view name) const;
  std::string_view SpaceName(SpaceId space) const;
  // Null if no space has a TTL.
  const std::shared_ptr<const TtlSpaces>& ttl_spaces() const;
  // The dropped spaces whose records are being deleted.
  const SpaceSet& purging_spaces() const;
  // The collection time that this and every later owner of the bucket has reached. It stops while
  // the bucket is frozen.
  UnixTime SettledTime(RoutingValue v) const;
  // No function that a leader is running, or will run, sees an earlier time.
  UnixTime logged_settled_time() const;

  // ---- reads of applied records ----
  // The call's sharding key, if it has one and the format in force uses it.
  std::optional<std::string_view> ShardingKeyOf(const v1::Call& call) const;
  RecordScope ScopeOf(RoutingValue v) const;
  // Takes what ShardingKeyOf returns.
  Result<GetRead> PlanGet(RoutingValue v, const v1::GetArgs& args,
                          std::optional<std::string_view> sharding_key) const;
  // Plans a get and runs it, waiting for the disk: for tests.
  Result<v1::GetResult> Get(RoutingValue v, const v1::GetArgs& args,
                            std::optional<std::string_view> sharding_key = std::nullopt) const;
  // Appends what an entry that is not applied yet is expected to read (call_reads.h).
  void PredictReads(const consensus::Entry& entry, std::vector<ApplyReads>* reads) const;
  std::optional<ApplyReads> PredictReads(std::string_view call) const;

  // Equal for equal state at one applied index.
  ChecksumRun StartChecksum() const;
  // All of it at once: for tests.
  Result<v1::ChecksumResponse> Checksum() const;

 private:
  class Impl;
  explicit StateMachine(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace etalon::bucket
