#include "engine/bucket/state_machine.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/check.h"
#include "engine/bucket/calls.h"
#include "engine/bucket/changes.h"
#include "engine/bucket/collection_time.h"
#include "engine/bucket/commands.h"
#include "engine/bucket/entry_format.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/records.h"
#include "engine/bucket/request_ids.h"
#include "engine/bucket/restore.h"
#include "engine/bucket/shard_state.h"
#include "engine/store/keys.h"

namespace etalon::bucket {
namespace {

// Results of request IDs that one entry may remove: more than it can add, so that they come to an
// end.
std::size_t ExpiriesOf(const v1::LogEntry& entry, const ShardState& state) {
  // A leader proposes an empty entry when expired results keep it from admitting writes.
  if (entry.calls().empty() && !entry.has_control() && state.has_collection_time()) return 8192;
  return 64 + 2 * static_cast<std::size_t>(entry.calls_size());
}

}  // namespace

Status CheckSupported(std::uint32_t format, std::uint32_t max_format, std::string_view who) {
  if (format <= max_format) return OkStatus();
  return FailedPrecondition(Reason::kFormatTooOld,
                            std::string(who) + " supports data formats up to " +
                                std::to_string(max_format) + ", not format " +
                                std::to_string(format) + ". Upgrade it first",
                            {.number = max_format});
}

class StateMachine::Impl {
 public:
  Impl(store::Store& store, Observer& observer) : store_(store), observer_(observer) {}

  Status Load(const store::Snapshot& snapshot, bool for_replay) {
    ETALON_RETURN_IF_ERROR(state_.Load(snapshot));
    if (Status ids = requests_.Load(snapshot); !ids.ok() && !for_replay) return ids;
    written_ = LogIndex(state_.header().applied_index());
    written_term_ = Term(state_.header().applied_term());
    return OkStatus();
  }

  Result<std::vector<EntryOutcome>> Apply(std::span<const consensus::Entry> entries,
                                          const MembersAfter& members_after);

  Status CheckArguments(const v1::Call& call) { return Admit(call, state_, requests_, &checked_); }

  void ContinueAfterFailedReads(ReplayHooks hooks) {
    hooks.unknown = [this, unknown = std::move(hooks.unknown)](const auto& range) {
      // A pending change would otherwise answer reads of the range.
      ETALON_CHECK(store_.Write(std::move(changes_.batch())).ok(), "a replay takes all writes");
      changes_.Written();
      unknown(range);
    };
    calls_.ContinueAfterFailedReads(std::move(hooks));
  }

  const ShardState& state() const { return state_; }
  const store::Store& store() const { return store_; }
  LogIndex written() const { return written_; }
  Term written_term() const { return written_term_; }
  std::uint64_t written_bytes() const { return written_bytes_; }
  const RequestIds& requests() const { return requests_; }

 private:
  // Whether this program can apply the entry; parses it. `malformed`: it is of a known kind, but
  // its bytes are not.
  Status Understand(const consensus::Entry& entry, bool* malformed);
  void BeginEntry();
  // True if the entry ends the write.
  Result<bool> ApplyOne(const consensus::Entry& entry, const MembersAfter& members_after);
  // Brings all that is pending into the store and tells the observer.
  Status Write();
  void Tell(const Event& event);

  store::Store& store_;
  Observer& observer_;
  Changes changes_;
  ShardState state_{changes_};
  RequestIds requests_;
  Commands commands_{state_, changes_, requests_};
  Calls calls_{state_, store_, changes_, requests_};
  LogIndex written_;  // what the store holds
  Term written_term_;
  std::uint64_t written_bytes_ = 0;
  std::vector<EntryOutcome> outcomes_;  // of the group under way
  bool in_entry_ = false;               // A read has failed in the middle of an entry.
  Status stopped_;                      // why nothing can be applied any more
  v1::LogEntry entry_;                  // reused: it keeps its memory
  Txn checked_;                         // the same
};

Status StateMachine::Impl::Understand(const consensus::Entry& entry, bool* malformed) {
  *malformed = false;
  if (entry.kind == consensus::EntryKind::kMembers) return OkStatus();
  if (entry.kind != consensus::EntryKind::kCommands) {
    return NewerFormat("an entry of kind " +
                       std::to_string(static_cast<std::uint32_t>(entry.kind)));
  }
  if (!entry_.ParseFromArray(entry.data.data(), static_cast<int>(entry.data.size()))) {
    entry_.Clear();
    *malformed = true;
    return OkStatus();
  }
  return CheckUnderstood(entry_, state_.header().version());
}

void StateMachine::Impl::BeginEntry() {
  state_.time().Advance(entry_);
  state_.AddTermNonce(entry_.term_nonce());
  requests_.Expire(state_.log_time(), ExpiriesOf(entry_, state_), changes_);
}

Result<bool> StateMachine::Impl::ApplyOne(const consensus::Entry& entry,
                                          const MembersAfter& members_after) {
  EntryOutcome outcome{entry.index, entry.term, {}, std::nullopt};
  state_.SetApplied(entry.index, entry.term);
  bool ends_write = false;
  if (entry.kind == consensus::EntryKind::kMembers) {
    state_.SetMembers(members_after(entry));
  } else {
    if (!std::exchange(in_entry_, true)) BeginEntry();
    ETALON_ASSIGN_OR_RETURN(outcome.calls, calls_.Apply(entry_));
    in_entry_ = false;
    if (entry_.has_control()) {
      outcome.control = commands_.Apply(entry_.control(), {entry.index, entry.term});
      ends_write = true;
    }
    // A copy has the old expiries, and lacks the records that have returned.
    if (state_.time().TakeExpiriesChanged() && state_.ttl_spaces()) {
      state_.journal().MarkResetOfAll();
    }
    state_.journal().EndEntry(entry_);
  }
  requests_.EndEntry(entry.index, changes_);
  outcomes_.push_back(std::move(outcome));
  return ends_write;
}

Result<std::vector<EntryOutcome>> StateMachine::Impl::Apply(
    std::span<const consensus::Entry> entries, const MembersAfter& members_after) {
  if (!stopped_.ok()) return stopped_;
  if (!in_entry_) ETALON_RETURN_IF_ERROR(Write());  // what the store refused last time
  while (outcomes_.size() < entries.size()) {
    const consensus::Entry& entry = entries[outcomes_.size()];
    ETALON_CHECK(entry.index.value() == state_.header().applied_index() + (in_entry_ ? 0 : 1),
                 "entries are applied in order, each once");
    bool malformed = false;
    if (Status unknown = Understand(entry, &malformed); !unknown.ok()) {
      ETALON_RETURN_IF_ERROR(Write());
      stopped_ = unknown;
      return stopped_;
    }
    const Result<bool> ends_write = ApplyOne(entry, members_after);
    if (!ends_write.ok()) {
      // The entry failed in the middle, so the part that was applied must not reach the store.
      if (ends_write.status().code() != Code::kDataLoss) stopped_ = ends_write.status();
      return ends_write.status();
    }
    if (malformed) {
      outcomes_.back().control = InvalidArgument("a log entry cannot be parsed");
    }
    // A touch writes far more than its entry holds, so the size of the group is no bound.
    constexpr std::size_t kMaxPendingBytes = 16U << 20U;
    if (ends_write.value() || changes_.batch().bytes() > kMaxPendingBytes)
      ETALON_RETURN_IF_ERROR(Write());
  }
  ETALON_RETURN_IF_ERROR(Write());
  return std::exchange(outcomes_, {});
}

Status StateMachine::Impl::Write() {
  const LogIndex applied(state_.header().applied_index());
  if (applied == written_) return OkStatus();
  state_.FinishBatch();
  const std::uint64_t bytes = changes_.batch().bytes();
  ETALON_RETURN_IF_ERROR(store_.Write(std::move(changes_.batch())));
  written_bytes_ += bytes;
  changes_.Written();
  written_ = applied;
  written_term_ = Term(state_.header().applied_term());
  for (const Event& event : changes_.TakeEvents()) Tell(event);
  return OkStatus();
}

void StateMachine::Impl::Tell(const Event& event) {
  switch (event.kind) {
    case Event::Kind::kRow:
      return observer_.OnRow(event.bucket, state_.FindRow(event.bucket));
    case Event::Kind::kRebase:
      return observer_.OnRebase(state_.level());
    case Event::Kind::kOpened:
      return observer_.OnOpened(state_.outgoing().at(event.transfer));
    case Event::Kind::kDataKey:
      return observer_.OnDataKey(event.bucket, event.text);
    case Event::Kind::kDataRange:
      return observer_.OnDataRange(event.bucket, {event.text, event.end});
    case Event::Kind::kExpiring:
      return observer_.OnExpiringRecord(event.bucket, FromUnixMillis(event.marker));
    case Event::Kind::kTopology:
      return observer_.OnTopology();
    case Event::Kind::kChecksum:
      return observer_.OnChecksumMarker(event.marker);
    case Event::Kind::kJournaled:
      return observer_.OnJournaled(RoutingValue(event.marker));
    case Event::Kind::kMarker:
      if (v1::JournalMarker marker; marker.ParseFromString(event.text)) {
        observer_.OnJournalMarker(marker);
      }
  }
}

// ---- the surface ----

StateMachine::StateMachine(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
StateMachine::~StateMachine() = default;

Result<std::unique_ptr<StateMachine>> StateMachine::Load(store::Store& store, Observer& observer) {
  return Load(store, *store.NewSnapshot(), observer);
}

Result<std::unique_ptr<StateMachine>> StateMachine::Load(store::Store& store,
                                                         const store::Snapshot& snapshot,
                                                         Observer& observer, bool for_replay) {
  auto impl = std::make_unique<Impl>(store, observer);
  ETALON_RETURN_IF_ERROR(impl->Load(snapshot, for_replay));
  return std::unique_ptr<StateMachine>(new StateMachine(std::move(impl)));
}

Result<std::vector<EntryOutcome>> StateMachine::Apply(std::span<const consensus::Entry> entries,
                                                      const MembersAfter& members_after) {
  return impl_->Apply(entries, members_after);
}

void StateMachine::ContinueAfterFailedReads(ReplayHooks hooks) {
  impl_->ContinueAfterFailedReads(std::move(hooks));
}

LogIndex StateMachine::applied_index() const { return impl_->written(); }
Term StateMachine::applied_term() const { return impl_->written_term(); }
std::uint64_t StateMachine::written_bytes() const { return impl_->written_bytes(); }
LogTime StateMachine::log_time() const { return impl_->state().log_time(); }
UnixTime StateMachine::collection_time() const { return impl_->state().collection_time(); }
const ShardTime& StateMachine::time() const { return impl_->state().time(); }
const ChangeJournal& StateMachine::journal() const { return impl_->state().journal(); }
UnixTime StateMachine::expiry_floor() const { return impl_->state().expiry_floor(); }
UnixTime StateMachine::LatestExpiry() const {
  if (!impl_->state().has_collection_time()) return {};
  return std::max(expiry_floor(),
                  CollectionTimeAt(time().Confirmed(), log_time(), requests().last_end()));
}
std::uint32_t StateMachine::version() const { return impl_->state().header().version(); }
CollectionId StateMachine::collection() const {
  return CollectionId(impl_->state().header().collection());
}
ShardUid StateMachine::shard() const { return impl_->state().shard(); }
Term StateMachine::recovered_term() const { return Term(impl_->state().header().recovered_term()); }
const v1::HistoryDigest& StateMachine::history() const { return impl_->state().header().history(); }
v1::HistoryDigest StateMachine::HistoryAt(Term term) const {
  const auto& terms = impl_->state().earlier_history().terms();
  const auto found = std::partition_point(
      terms.begin(), terms.end(), [term](const auto& each) { return Term(each.term()) < term; });
  if (found != terms.end() && Term(found->term()) == term) return *found;
  v1::HistoryDigest none;
  none.set_term(term.value());
  return none;
}
const v1::EarlierHistory& StateMachine::earlier_history() const {
  return impl_->state().earlier_history();
}
bool StateMachine::FreezeAborted(const TransferId& id) const {
  return impl_->state().FreezeAborted(id);
}
bool StateMachine::retired() const { return impl_->state().retired(); }
const std::vector<v1::MemberInfo>& StateMachine::members() const {
  return impl_->state().members();
}
const v1::Topology& StateMachine::topology() const { return impl_->state().topology(); }
const v1::Settings& StateMachine::settings() const { return impl_->state().settings(); }
std::uint32_t StateMachine::bucket_count() const { return impl_->state().bucket_count(); }
std::uint8_t StateMachine::level() const { return impl_->state().level(); }
const BucketTable& StateMachine::buckets() const { return impl_->state().buckets(); }
const std::map<TransferId, Outgoing>& StateMachine::outgoing() const {
  return impl_->state().outgoing();
}
const std::map<TransferId, Incoming>& StateMachine::incoming() const {
  return impl_->state().incoming();
}
const std::map<std::string, SplitTask>& StateMachine::splits() const {
  return impl_->state().splits();
}
bool StateMachine::locked() const { return impl_->state().locked(); }
const std::optional<v1::RestoreState>& StateMachine::restore() const {
  return impl_->state().restore();
}
const v1::RestoreSchema& StateMachine::restore_schema() const {
  return impl_->state().restore_schema();
}
const v1::RefillState& StateMachine::refill() const { return impl_->state().refill(); }
const RequestIds& StateMachine::requests() const { return impl_->requests(); }
std::size_t StateMachine::live_request_ids() const { return requests().size(); }

v1::BucketCounts StateMachine::counts() const {
  const ShardState& state = impl_->state();
  v1::BucketCounts counts;
  counts.set_active(state.CountOf(RowStatus::kActive));
  counts.set_pinned(state.CountOf(RowStatus::kPinned));
  counts.set_sending(state.CountOf(RowStatus::kSending));
  counts.set_sent(state.CountOf(RowStatus::kSent));
  counts.set_receiving(state.CountOf(RowStatus::kReceiving));
  counts.set_garbage(state.CountOf(RowStatus::kGarbage));
  counts.set_quarantined(state.CountOf(RowStatus::kQuarantined));
  return counts;
}

bool StateMachine::busy_with_split() const {
  if (impl_->state().OpenSplit() != nullptr) return true;
  for (const auto& [id, transfer] : incoming()) {
    if (transfer.split) return true;
  }
  return false;
}

Status StateMachine::CheckWrite(RoutingValue v, Epoch named) const {
  return impl_->state().CheckWrite(v, named);
}
Status StateMachine::CheckRead(RoutingValue v, Epoch named) const {
  return impl_->state().CheckRead(v, named);
}
Status StateMachine::CheckLevel(const v1::Call& call) const {
  return impl_->state().CheckLevel(call);
}
Status StateMachine::CheckArguments(const v1::Call& call) const {
  return impl_->CheckArguments(call);
}
Result<SpaceId> StateMachine::FindSpace(std::string_view name) const {
  return impl_->state().FindSpace(name);
}
std::string_view StateMachine::SpaceName(SpaceId space) const {
  return impl_->state().SpaceName(space);
}
const std::shared_ptr<const TtlSpaces>& StateMachine::ttl_spaces() const {
  return impl_->state().ttl_spaces();
}
const SpaceSet& StateMachine::purging_spaces() const { return impl_->state().purging_spaces(); }
UnixTime StateMachine::logged_settled_time() const { return impl_->state().logged_settled_time(); }
UnixTime StateMachine::SettledTime(RoutingValue v) const { return impl_->state().SettledTime(v); }

std::optional<std::string_view> StateMachine::ShardingKeyOf(const v1::Call& call) const {
  return impl_->state().ShardingKeyOf(call);
}

RecordScope StateMachine::ScopeOf(RoutingValue v) const {
  return RecordScope::Of(impl_->state(), v);
}

Result<GetRead> StateMachine::PlanGet(RoutingValue v, const v1::GetArgs& args,
                                      std::optional<std::string_view> sharding_key) const {
  ETALON_ASSIGN_OR_RETURN(const SpaceId space, FindSpace(args.space()));
  return GetRead{ScopeOf(v), store::DataKey(v, bucket_count(), space, args.key(), sharding_key)};
}

Result<v1::GetResult> StateMachine::Get(RoutingValue v, const v1::GetArgs& args,
                                        std::optional<std::string_view> sharding_key) const {
  ETALON_ASSIGN_OR_RETURN(const GetRead read, PlanGet(v, args, sharding_key));
  return read.Run({impl_->store(), store::ReadMode::kBlocking});
}

void StateMachine::PredictReads(const consensus::Entry& entry,
                                std::vector<ApplyReads>* reads) const {
  if (entry.kind != consensus::EntryKind::kCommands) return;
  bucket::PredictReads(entry.data, impl_->state(), reads);
}

std::optional<ApplyReads> StateMachine::PredictReads(std::string_view call) const {
  return bucket::PredictReads(call, impl_->state());
}

ChecksumRun StateMachine::StartChecksum() const {
  // Until a copy is complete, replicas differ in the tables that they have ingested.
  std::vector<store::KeyRange> incomplete;
  for (const auto& [id, transfer] : incoming()) {
    if (transfer.prepared || version() < kTableChunkFormat) continue;
    for (const BucketEpoch& member : transfer.set) {
      incomplete.push_back(store::BucketRange({transfer.level, member.bucket}, bucket_count()));
    }
  }
  if (version() >= kTableChunkFormat && IsLoading(restore()))
    incomplete.push_back(store::DataRange());
  return ChecksumRun(impl_->store().NewSnapshot(), applied_index(), std::move(incomplete));
}

Result<v1::ChecksumResponse> StateMachine::Checksum() const {
  ChecksumRun run = StartChecksum();
  ETALON_RETURN_IF_ERROR(run.Read(std::numeric_limits<std::uint64_t>::max()).status());
  return run.response();
}

}  // namespace etalon::bucket
