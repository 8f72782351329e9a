#include "storage/node/tables/shard_tables.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "engine/consensus/payload.h"
#include "engine/store/data_bytes.h"
#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::storage {
namespace {

// The fetcher tries again more often than this.
constexpr Duration kBlockedAfterFailure = std::chrono::seconds(5);
// This covers a checkpoint and the removal of the files that it makes unnecessary.
constexpr Duration kAwaitSpace = std::chrono::seconds(30);
// More reads than these would be slow without the page cache, and would slow the move too.
constexpr std::uint64_t kFewReadsPerSecond = 100;

}  // namespace

ShardTables::ShardTables(const NodeResources& node, const ReplicaState& replica,
                         const PeerLiveness& liveness, Checkpointer& checkpointer)
    : context_{node.env, node.options.transfers.tables, node.identity.collection, node.budget},
      node_options_(node.options),
      self_(node.identity.member),
      log_(node.log),
      liveness_(liveness),
      stats_(node.stats),
      host_(node.host),
      replica_(replica),
      checkpointer_(checkpointer),
      fetcher_(
          context_, [this](const auto&... outcome) { OnFetched(outcome...); },
          // Files may use a large reserve as entries do, but must leave some of it to the log.
          std::min(node.options.reserve_bytes, 4 * node.options.log_segment_bytes)) {}

Status ShardTables::Open() {
  ETALON_RETURN_IF_ERROR(files_.Open(log_.Last()));
  if (!files_.empty()) NoteTableVoters();
  return OkStatus();
}

Status ShardTables::SetStore(const bucket::StateMachine& state, store::Store& store,
                             transfer::Driver& transfers) {
  state_ = &state;
  transfers_ = &transfers;
  order_ = std::make_unique<IngestOrder>(state, store, [this] { Advance(); });
  return order_->DropUnappliedTables();
}

bool ShardTables::MayStep(const NodeName& from, std::string_view payload,
                          const consensus::RaftStatus& raft) {
  // Raft appends nothing from an earlier term, and nothing up to its commit index.
  const consensus::PayloadHeader header = consensus::PeekPayload(payload);
  if (header.append && header.term < raft.term) return true;
  bool complete = true;
  consensus::ForEachAppended(payload, [&](const consensus::Entry& entry) {
    if (entry.index <= raft.commit) return;
    std::optional<bucket::LoggedChunk> chunk = bucket::PeekChunk(entry);
    if (!chunk || !chunk->table || files_.Keep(chunk->table->id(), entry.index)) return;
    complete = false;
    v1::LoggedTable wanted;
    *wanted.mutable_table() = *std::move(chunk->table);
    wanted.set_index(entry.index.value());
    wanted.set_term(entry.term.value());
    fetcher_.Want(wanted, from);  // It has no rate, because writes may be waiting for this replica.
  });
  return complete;
}

void ShardTables::Stage(const NodeName& from, v1::TransferMessage message) {
  const v1::Chunk& chunk = message.chunk().chunk();
  const auto incoming = state_->incoming().find(FromProto(chunk.id()));
  // Such a chunk needs only a response.
  if (incoming == state_->incoming().end() || chunk.number() < incoming->second.next_number) {
    return transfers_->OnMessage(std::move(message));
  }
  const std::optional<v1::TableFile> table = bucket::TableOf(chunk);
  if (!table) return;
  const std::uint64_t rate = message.chunk().rate();
  intake_.Add(incoming->first, *table, rate, from,
              [this, id = table->id(), message = std::move(message)](bool ready) mutable {
                if (message.chunk().rarely_read()) files_.MarkRarelyRead(id);
                if (ready) transfers_->OnMessage(std::move(message));
              });
  Advance();
}

void ShardTables::StageRestored(transfer::OutgoingTable table, Disk::Done done) {
  auto stage = [this, file = table.file, done = std::move(done)](const Status& status) mutable {
    if (status.code() == Code::kDataLoss) return host_.Fatal(status.Annotate("writing a table"));
    if (!status.ok()) return done(status);
    stats_.Count("restored_tables");
    // No call can wait behind the entry, so slow followers may copy the file when they append it.
    intake_.Add(bucket::kRestoreTransfer, file, /*rate=*/0, replica_.leader_name(),
                [done = std::move(done)](bool /*ready*/) mutable { done(OkStatus()); });
    Advance();
  };
  files_.Write(std::move(table), std::move(stage));
}

void ShardTables::NoteTableVoters() {
  table_voters_.clear();
  if (state_ == nullptr) return;
  for (const v1::MemberInfo& member : state_->members()) {
    if (!member.learner()) table_voters_.emplace(member.member());
  }
}

// A voter of another kind could not append the entry, and the quorum may come to need it.
std::uint32_t ShardTables::AcceptedFormat() const {
  const std::uint32_t format = context_.options.format_id();
  for (const v1::MemberInfo& member : state_->members()) {
    const MemberId id(member.member());
    const PeerLiveness::Report* report = liveness_.Find(id);
    const bool needs_report = !member.learner() && id != self_ && !table_voters_.contains(id);
    if (report == nullptr ? needs_report : report->table_format != format) return 0;
  }
  return state_->version() >= kTableChunkFormat ? format : 0;
}

void ShardTables::SendProgress(const NodeName& to, v1::TransferMessage message) {
  const TransferId id = FromProto(message.progress().id());
  message.mutable_progress()->set_table_format(AcceptedFormat());
  std::set<ShardUid> sources = {id.source};
  for (const auto& [other, transfer] : state_->incoming()) sources.insert(other.source);
  const std::uint64_t budget = context_.budget.rate() / sources.size();
  message.mutable_progress()->set_budget(budget);
  message.mutable_progress()->set_serves_calls(budget != 0);
  message.mutable_progress()->set_slow_replica(intake_.SlowReplica());
  v1::NodeMessage envelope;
  *envelope.mutable_transfer() = std::move(message);
  if (order_->Visible(id)) return host_.Send(to, Lane::kControl, std::move(envelope));
  progress_[id] = {to, std::move(envelope)};
}

void ShardTables::Advance() {
  if (!replica_.IsLeader()) {
    progress_.clear();
    for (auto& [then, ready] : intake_.ReleaseAll()) then(ready);
    return;
  }
  for (const auto& [id, held] : progress_) {
    if (order_->Visible(id)) host_.Send(held.first, Lane::kControl, held.second);
  }
  std::erase_if(progress_, [this](const auto& held) { return order_->Visible(held.first); });
  if (intake_.empty()) return;
  std::vector<TableIntake::Follower> followers;
  for (const v1::MemberInfo& info : state_->members()) {
    const MemberId member(info.member());
    if (member == self_) continue;
    const bool available =
        liveness_.Responds(member, context_.Now()) && !liveness_.Find(member)->disk_full;
    followers.push_back({info.name(), !info.learner(), available});
  }
  for (auto& [then, ready] : intake_.Advance(followers, *order_)) then(ready);
}

void ShardTables::OnMessage(const NodeName& from, v1::TableMessage message) {
  if (message.has_read()) return OnRead(from, message.id(), message.read());
  if (message.has_stage()) return OnStageRequest(from, message.stage(), message.rate());
  if (message.has_unavailable()) return OnUnavailable(message.unavailable());
  if (message.has_part() || message.has_missing())
    return fetcher_.OnResponse(from, std::move(message));
  if (message.has_staged()) intake_.OnStaged(from, message.id());
  Advance();
}

void ShardTables::OnRead(const NodeName& from, std::uint64_t id, const v1::TableRange& range) {
  if (range.size() > kMaxTablePartBytes) return;
  const auto table = state_ == nullptr ? nullptr : transfers_->source().outbox().Find(id);
  if (!table) return files_.Serve(from, id, range);
  if (range.offset() >= table->contents.size()) return;
  context_.budget.Spend(RecordBytesOfPart(table->file, range.size()));
  if (range.offset() + range.size() == table->contents.size()) {
    stats_.Count("transfers_out_tables");
    stats_.Count("transfers_out_bytes", table->file.bytes());
  }
  v1::TableMessage message;
  message.mutable_part()->set_offset(range.offset());
  message.mutable_part()->set_data(table->contents.substr(range.offset(), range.size()));
  context_.Send(from, id, std::move(message));
}

void ShardTables::OnStageRequest(const NodeName& from, const v1::TableFile& table,
                                 std::uint64_t rate) {
  if (from != replica_.leader_name()) return;
  if (files_.Keep(table.id())) {
    v1::TableMessage message;
    message.set_staged(true);
    return context_.Send(from, table.id(), std::move(message));
  }
  v1::LoggedTable wanted;
  *wanted.mutable_table() = table;
  wanted.set_rate(rate);
  fetcher_.Want(wanted, from);
}

void ShardTables::OnFetched(const v1::LoggedTable& logged, const NodeName& from,
                            const Status& status) {
  const v1::TableFile& table = logged.table();
  if (status.ok()) {
    if (logged.index() != 0) blocked_until_ = SteadyTime::min();
    files_.Add(table);
    NoteTableVoters();
    if (!replica_.IsLeader()) return OnStageRequest(from, table, logged.rate());
    stats_.Count("transfers_in_tables");
    stats_.Count("transfers_in_bytes", table.bytes());
    return Advance();
  }
  if (status.code() == Code::kDataLoss) return host_.Fatal(status.Annotate("receiving a table"));
  context_.env.log.Warning(
      "table_copy_failed",
      {{"table", ToHex(table.id())}, {"from", from}, {"why", status.message()}});
  if (logged.index() == 0) return;
  if (status.reason() == Reason::kDiskFull) {
    if (context_.Now() >= blocked_until_) blocked_since_ = context_.Now();
    blocked_until_ = context_.Now() + kBlockedAfterFailure;
    // This makes a checkpoint due, after which earlier files and log segments can go.
    checkpointer_.OnApplied(node_options_.checkpoint_bytes);
    if (!NeedsSnapshotForSpace()) return;
  } else if (status.code() != Code::kAborted) {
    return;
  }
  v1::TableMessage message;
  *message.mutable_unavailable() = logged;
  context_.Send(from, table.id(), std::move(message));
}

// The entries that remove a bucket again lie behind those of its tables, and only a snapshot skips
// them. But the leader then withholds the log, for which a little more space would have sufficed.
// So the replica waits as long as an absent one would, unless a snapshot is likely to fit.
bool ShardTables::NeedsSnapshotForSpace() const {
  const Duration blocked = context_.Now() - blocked_since_;
  if (blocked >= node_options_.raft.keep_log_for) return true;
  if (blocked < kAwaitSpace || state_ == nullptr) return false;
  std::uint64_t bytes = store::LiveDataBytes(replica_.Store());
  for (const auto& [id, transfer] : state_->incoming()) bytes -= std::min(bytes, transfer.bytes);
  const Result<std::uint64_t> free = context_.env.disk.FreeBytes();
  return free.ok() && *free >= SpaceForSnapshot(node_options_, bytes, bytes);
}

std::string ShardTables::Blocked() const {
  const SteadyTime now = context_.Now();
  if (now >= blocked_until_ || now - blocked_since_ < kBlockedAfterFailure) return "";
  return node_options_.replica +
         " has too little free space for the buckets that its shard has received, so it cannot "
         "catch up. Grow or replace its volume";
}

// Whether a restart of this replica would need the file.
bool ShardTables::MustApply(const v1::LoggedTable& logged) {
  const LogIndex index(logged.index());
  return index > checkpointer_.index() && log_.TermAt(index) == Term(logged.term());
}

// The member that reports this needs a snapshot from after the entry, and repeats the report.
void ShardTables::OnUnavailable(const v1::LoggedTable& logged) {
  const LogIndex index(logged.index());
  if (log_.TermAt(index) != Term(logged.term())) return;
  if (!MustApply(logged)) return log_.Withhold(index);
  checkpointer_.OnApplied(node_options_.checkpoint_bytes);  // This makes a checkpoint due.
  files_.Verify(logged.table(), [this, logged] {
    if (!MustApply(logged)) return;
    host_.Fatal(DataLoss("the file " + bucket::TablePath(logged.table().id()) +
                         " is missing or corrupt. The replica must be rebuilt from its peers"));
  });
}

void ShardTables::MeasureReads() {
  if (context_.Now() - reads_measured_at_ < std::chrono::seconds(1)) return;
  reads_measured_at_ = context_.Now();
  rarely_read_ = stats_.reads - std::exchange(measured_reads_, stats_.reads) < kFewReadsPerSecond;
}

void ShardTables::OnTick(LogIndex needed_after, std::uint64_t budget, bool serves_calls) {
  MeasureReads();
  fetcher_.OnTick();
  // Until its first snapshot, a replica cannot tell which entries it will need.
  if (!order_) return;
  order_->OnTick();
  Advance();
  files_.Collect({log_.Last(), checkpointer_.index(), needed_after, budget});
  // Where few calls will read them, new tables would only displace other pages.
  files_.EvictIdle(/*all=*/!replica_.IsLeader() && !serves_calls);
}

}  // namespace etalon::storage
