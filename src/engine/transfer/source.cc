#include "engine/transfer/source.h"

#include <utility>

#include "engine/store/data_bytes.h"
#include "engine/transfer/source_state.h"
#include "proto/wire.h"

namespace etalon::transfer {
namespace {

constexpr std::uint32_t kDefaultMaxSending = 4;
constexpr Duration kDefaultMaxFreeze = std::chrono::milliseconds(5);
constexpr Duration kReserveRetry = std::chrono::milliseconds(200);
constexpr Duration kReserveRetryCap = std::chrono::seconds(1);

Status Unresponsive(const std::string& shard) {
  return Unavailable(Reason::kUnreachableReplicaset, "shard " + shard + " is unresponsive");
}

}  // namespace

Source::Source(const bucket::StateMachine& state, const store::Store& store, RefCounter& refs,
               RebaseGate& gate, const Comparison& comparison, Random random, SourceOptions options)
    : state_(state),
      store_(store),
      refs_(refs),
      gate_(gate),
      comparison_(comparison),
      random_(random),
      options_(options) {}

Source::~Source() = default;

Output Source::Step(SteadyTime now, const Input& input) {
  now_ = now;
  confirmed_ = input.confirmed;
  out_ = Output();
  std::visit([&](const auto& event) { Handle(event); }, input.event);
  if (ready()) {
    pace_.Update(state_.settings(), state_.members().size(), now_);
    DriveTransfers();
    DriveSplits();
    DriveJobs();
  }
  pace_.SetActive(!transfers_.empty(), now_);
  moves_.SetActive(!transfers_.empty(), now_);
  return std::exchange(out_, {});
}

void Source::OnOpened(const bucket::Outgoing& transfer) {
  if (!leader_ || transfer.id.term != term_) return;
  StartStream(transfer, transfers_[transfer.id], {});
}

void Source::StartStream(const bucket::Outgoing& x, Transfer& t, const v1::Progress& from) {
  t.stream = std::make_unique<Stream>(state_, store_, x, from, options_.stream, windows_[x.target],
                                      outbox_, moves_);
}

// A forced recovery may have discarded writes that the target has, and reused their log indexes.
bool Source::MayResume(const bucket::Outgoing& x) const {
  return x.resumable && x.id.term > state_.recovered_term();
}

Stream* Source::StreamOf(std::uint32_t bucket) {
  if (!leader_) return nullptr;
  const std::optional<bucket::Row> row = state_.FindRow(bucket);
  if (!row || !row->transfer) return nullptr;
  const auto it = transfers_.find(row->transfer);
  return it == transfers_.end() ? nullptr : it->second.stream.get();
}

void Source::OnDataKey(std::uint32_t bucket, std::string_view store_key) {
  if (Stream* const stream = StreamOf(bucket)) stream->NoteKey(store_key);
}

void Source::OnDataRange(std::uint32_t bucket, const store::KeyRange& range) {
  if (Stream* const stream = StreamOf(bucket)) stream->NoteRange(range);
}

std::uint32_t Source::slots_in_use() const {
  std::size_t used = jobs_.size();
  for (const auto& [id, x] : state_.outgoing()) {
    const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
    // What is only waiting for the target's word must not keep others from being sent.
    if (row && bucket::IsReadable(row->status)) ++used;
  }
  return static_cast<std::uint32_t>(used);
}

Status Source::CheckLocks(ShardUid target, std::string_view split_task) const {
  const auto locked = [](std::string why) {
    return FailedPrecondition(Reason::kReplicasetIsLocked, std::move(why));
  };
  if (state_.locked()) return locked("this shard is locked and cannot send buckets");
  if (IsLocked(state_.settings(), target)) {
    return locked(NameOf(state_.topology(), target) + " is locked and cannot receive buckets");
  }
  if (split_task.empty() && state_.busy_with_split()) {
    return locked("this shard is being split and cannot start other transfers");
  }
  return OkStatus();
}

Duration Source::MaxFreeze() const {
  const std::uint32_t millis = state_.settings().max_freeze_millis();
  // A longer last round could exceed the timeout in every attempt.
  return std::min(millis == 0 ? kDefaultMaxFreeze : Duration(std::chrono::milliseconds(millis)),
                  options_.freeze_timeout / 4);
}

// ---- events -------------------------------------------------------------------------------------

void Source::Handle(const RoleChanged& role) {
  if (role.leader == leader_ && role.term == term_) return;
  const Status gone = Unavailable(Reason::kNonMaster, "this replica is no longer the leader");
  for (auto it = jobs_.begin(); it != jobs_.end();) it = FinishJob(it, gone);
  for (auto& [id, t] : transfers_) {
    if (t.draining) StopDraining(t);
    SetPaused(id, t, false);
    Release(id, t, std::nullopt);
    if (t.order != 0 && !t.reported) out_.actions.push_back(OrderFinished{t.order, id, gone, 0});
  }
  transfers_.clear();
  splits_.clear();
  peers_.Clear();
  alerts_.Reset(&out_);
  leader_ = role.leader;
  term_ = role.term;
}

void Source::Handle(const Message& input) {
  if (!ready()) return;
  const v1::TransferMessage& m = input.message;
  const ShardUid from(m.from_shard());
  if (m.has_not_leader()) return OnNotLeader(from);
  if (!peers_.Admit(from, Term(m.from_term()))) return;
  if (m.has_reserve_reply()) OnReserveReply(from, m.from_format(), m.reserve_reply());
  if (m.has_progress()) OnProgress(from, m.progress());
  if (m.has_answer() && confirmed_) OnAnswer(from, m.answer());
}

void Source::OnReserveReply(ShardUid from, std::uint32_t format, const v1::ReserveReply& reply) {
  const auto it = jobs_.find(reply.number());
  if (it == jobs_.end() || it->second.order.target != from || it->second.open != 0) return;
  Job& job = it->second;
  if (Status refused = FromProto(reply.status()); !refused.ok()) {
    // It has these buckets, or had them later: perhaps it is their owner, and not this shard.
    if (refused.reason() == Reason::kStaleEpoch ||
        refused.reason() == Reason::kTransferIsInProgress) {
      out_.actions.push_back(Suspicion{from});
    }
    FinishJob(it, std::move(refused));
    return;
  }
  Status bad = CheckFormats(state_.version(), format);
  if (bad.ok()) bad = CheckOrder(job.order, job.split_task, &job);
  if (!bad.ok()) {
    FinishJob(it, std::move(bad));
    return;
  }
  v1::Control control;
  v1::Open& open = *control.mutable_open();
  open.set_target(job.order.target.value());
  open.set_level(job.order.level);
  FillSet(job.set, open.mutable_set());
  open.set_split_task(job.split_task);
  open.set_settings_version(job.order.settings_version.value());
  open.set_issuer(job.order.issuer.value());
  open.set_issuer_term(job.order.issuer_term.value());
  job.open = ProposeControl(std::move(control));
}

void Source::OnProgress(ShardUid from, const v1::Progress& progress) {
  const TransferId id = FromProto(progress.id());
  const auto it = transfers_.find(id);
  if (it == transfers_.end() || !it->second.seen || it->second.target != from) return;
  Transfer& t = it->second;
  t.heard_at = now_;
  const bool before_sent = bucket::IsReadable(t.row);
  const auto refused = [&](Status why) {
    if (!before_sent) return;
    t.says = TargetSays::kRefused;
    t.refusal = std::move(why);
  };
  switch (progress.state()) {
    case v1::Progress::REFUSED: {
      Status why = FromProto(progress.status());
      if (before_sent && why.reason() == Reason::kStaleEpoch) {
        // The target owned these buckets later than we: either the transfer is an old one, or we
        // are.
        out_.actions.push_back(Suspicion{from});
      }
      refused(std::move(why));
      break;
    }
    case v1::Progress::RECEIVING:
    case v1::Progress::PREPARED:
      if (const auto x = state_.outgoing().find(id); x != state_.outgoing().end()) {
        OnReceiving(x->second, t, progress);
      }
      break;
    case v1::Progress::ACTIVE:
      if (t.row == bucket::RowStatus::kSent) t.says = TargetSays::kOwns;
      break;
    case v1::Progress::GONE:
      if (before_sent && t.had) {
        refused(Aborted(Reason::kUnknownTransfer, "the target no longer has the transfer"));
      } else if (t.row == bucket::RowStatus::kSent) {
        t.send_at = std::min(t.send_at, now_ + std::chrono::milliseconds(20));  // ask
      }
      break;
    default:  // of a newer program
      break;
  }
}

void Source::OnReceiving(const bucket::Outgoing& x, Transfer& t, const v1::Progress& progress) {
  if (progress.state() == v1::Progress::PREPARED && t.says != TargetSays::kOwns) {
    t.says = TargetSays::kPrepared;
    t.prepared_at = progress.history();
  }
  // Until the target has switched to this leader, chunks of another one can still change it.
  const v1::CopyPosition& position = progress.position();
  if ((progress.has_position() ? Term(position.source_term()) : x.id.term) != term_) return;
  if (!t.stream) {
    if (!bucket::IsReadable(t.row) || !MayResume(x)) return;
    // Only a target that lost its disks can be behind what it once acknowledged.
    if (!position.watermark().empty() && LogIndex(position.forwarded_index()) < x.forwarded_index) {
      t.says = TargetSays::kRefused;
      t.refusal = Aborted(Reason::kNone, "the target has lost writes that were forwarded to it");
      return;
    }
    // After a rollback the same log indexes hold other writes, which would never be forwarded.
    const bool ahead = progress.state() == v1::Progress::PREPARED ||
                       (x.interrupted_at && LogIndex(position.source_index()) >= x.interrupted_at);
    if (ahead && !x.sending_index) {
      t.says = TargetSays::kRefused;
      t.refusal = Aborted(Reason::kNone, "the target has writes that this shard has lost");
      return;
    }
    StartStream(x, t, progress);
  }
  if (!t.had) t.progress_at = now_;
  t.had = true;
  moves_.OnSlowReplica(progress.slow_replica(), now_);
  pace_.OnProgress(x.target, progress, now_);
  t.stream->SetTableFormat(progress.table_format());
  if (t.stream->OnAcknowledged(progress.next_number(), now_)) t.progress_at = now_;
}

void Source::Handle(const ReadDone& done) {
  for (auto& [id, t] : transfers_) {
    if (t.read != done.token) continue;
    t.read = 0;
    if (t.stream) t.stream->OnRead();
  }
}

void Source::OnAnswer(ShardUid from, const v1::Answer& answer) {
  if (Term(answer.asker_term()) != term_ || answer.shard() != from.value()) return;
  const TransferId id = FromProto(answer.id());
  const auto it = transfers_.find(id);
  const auto x = state_.outgoing().find(id);
  if (it == transfers_.end() || x == state_.outgoing().end() || !it->second.seen) return;
  Transfer& t = it->second;
  if (answer.number() < t.first_question || t.row != bucket::RowStatus::kSent) return;
  if (IsRemoved(state_.topology(), t.target)) {
    t.answers[from] = answer;
    return;
  }
  if (from != t.target || t.says == TargetSays::kOwns) return;
  t.says = ReadTargetAnswer(answer, x->second, state_.bucket_count());
}

void Source::OnNotLeader(ShardUid peer) {
  const SteadyTime soon = now_ + std::chrono::milliseconds(20);
  for (auto& [number, job] : jobs_) {
    if (job.order.target == peer) job.send_at = std::min(job.send_at, soon);
  }
  for (auto& [id, t] : transfers_) {
    if (t.target != peer) continue;
    t.send_at = std::min(t.send_at, soon);
    if (t.stream) t.stream->ResendSoon(now_);
  }
}

void Source::Handle(const Proposed& proposed) {
  for (auto it = jobs_.begin(); it != jobs_.end(); ++it) {
    if (it->second.open != proposed.token) continue;
    if (!proposed.status.ok()) {
      FinishJob(it, proposed.status);
      return;
    }
    const TransferId id{state_.shard(), proposed.term, proposed.index};
    Transfer& t = transfers_[id];
    t.order = it->second.order.order;
    t.reservation = it->first;
    t.from_rebalancer = static_cast<bool>(it->second.order.issuer);
    t.split_task = it->second.split_task;
    if (t.order != 0) out_.actions.push_back(OrderOpened{t.order, id});
    jobs_.erase(it);
    return;
  }
  for (auto& [id, t] : transfers_) {
    if (t.pending != proposed.token) continue;
    t.pending = 0;
    if (proposed.status.ok()) return;
    t.propose_at = now_ + RetryPause(random_);
    if (t.pending_kind == v1::TransferStep::SENDING) Release(id, t, std::nullopt);
    return;
  }
  for (auto& [task, driver] : splits_) {
    if (driver.rebase == proposed.token) {
      driver.rebase = 0;
      if (!proposed.status.ok()) driver.try_at = now_ + RetryPause(random_);
    }
    if (driver.abort == proposed.token) driver.abort = 0;
  }
}

void Source::Handle(const CancelOrders& cancel) {
  for (auto it = jobs_.begin(); it != jobs_.end();) {
    // With OPEN on its way it is cancelled when it comes back.
    if (it->second.order.issuer && it->second.open == 0) {
      it = FinishJob(it, Aborted(Reason::kStaleTopology, cancel.why));
    } else {
      ++it;
    }
  }
  for (auto& [id, t] : transfers_) {
    if (t.from_rebalancer) t.cancelled = cancel.why;
  }
}

// ---- orders -------------------------------------------------------------------------------------

void Source::Handle(const StartTransfer& order) { AddJob(order, {}); }

Status Source::CheckOrder(const StartTransfer& order, std::string_view split_task,
                          const Job* self) const {
  if (!ready()) return Unavailable(Reason::kNonMaster, "this replica is not the leader yet");
  if (state_.retired()) return FailedPrecondition(Reason::kShardRetired, "this shard is retired");
  const v1::Topology& topology = state_.topology();
  if (!topology.complete()) {
    return FailedPrecondition(Reason::kCollectionIncomplete,
                              "waiting for every shard to be initialized before moving buckets");
  }
  if (order.target == state_.shard()) {
    return FailedPrecondition(Reason::kMoveToSelf, "the buckets are already on this shard");
  }
  if (!IsKnown(topology, order.target) || IsRemoved(topology, order.target)) {
    return FailedPrecondition(Reason::kNoSuchReplicaset,
                              "shard " + ToHex(order.target.value()) + " is not in topology " +
                                  std::to_string(topology.version()) +
                                  ". Choose a shard in that topology, or apply the newer topology");
  }
  ETALON_RETURN_IF_ERROR(CheckLocks(order.target, split_task));
  if (order.settings_version && order.settings_version.value() < state_.settings().version()) {
    return Aborted(Reason::kStaleTopology, "the move order is for an older settings version",
                   {.number = state_.settings().version()});
  }
  if (gate_.Wanted(state_.level(), now_)) {
    return Unavailable(Reason::kTransferPending, "the modulus is about to be doubled");
  }
  if (order.level != state_.level()) {
    return Aborted(Reason::kBucketOutOfRange, "the move order is for a different level");
  }
  if (order.buckets.empty()) return InvalidArgument("a move order must have at least one bucket");
  const std::uint32_t limit = state_.settings().max_sending();
  if (self == nullptr && split_task.empty() &&
      slots_in_use() >= (limit == 0 ? kDefaultMaxSending : limit)) {
    return ResourceExhausted("all send slots are in use; try again when a transfer has ended");
  }
  for (const std::uint32_t bucket : order.buckets) {
    const std::optional<bucket::Row> row = state_.FindRow(bucket);
    const auto name = [&] { return "bucket " + ToString(BucketId{order.level, bucket}); };
    if (!row || row->status == bucket::RowStatus::kSent ||
        row->status == bucket::RowStatus::kGarbage) {
      return state_.CheckRead(RoutingValue(bucket), Epoch());  // says where it is
    }
    if (row->status == bucket::RowStatus::kPinned) {
      return FailedPrecondition(Reason::kBucketIsPinned, name() + " is pinned; unpin it first");
    }
    if (row->transfer) {
      return Unavailable(Reason::kTransferIsInProgress, name() + " is already being moved");
    }
    if (row->status != bucket::RowStatus::kActive) {
      return FailedPrecondition(Reason::kBucketInvalidUpdate, name() + " is not ACTIVE");
    }
    for (const auto& [number, job] : jobs_) {
      if (&job != self &&
          std::binary_search(job.order.buckets.begin(), job.order.buckets.end(), bucket)) {
        return Unavailable(Reason::kTransferIsInProgress, name() + " is already being moved");
      }
    }
  }
  return OkStatus();
}

void Source::AddJob(StartTransfer order, std::string split_task) {
  std::sort(order.buckets.begin(), order.buckets.end());
  const std::uint64_t number = next_number_++;
  Job job{std::move(order),
          std::move(split_task),
          {},
          0,
          now_ + options_.reserve_timeout,
          now_,
          Backoff(kReserveRetry, kReserveRetryCap)};
  const Status status = CheckOrder(job.order, job.split_task, nullptr);
  const auto it = jobs_.emplace(number, std::move(job)).first;
  if (!status.ok()) {
    FinishJob(it, status);
    return;
  }
  Job& added = it->second;
  for (const std::uint32_t bucket : added.order.buckets) {
    added.set.push_back({bucket, state_.FindRow(bucket)->epoch});
  }
  added.bytes = EstimateBytes(added.order.level, added.order.buckets);
}

std::uint64_t Source::EstimateBytes(std::uint8_t level,
                                    const std::vector<std::uint32_t>& buckets) const {
  constexpr std::size_t kAskEach = 64;
  if (buckets.size() > kAskEach) {  // their share of everything
    return store::LiveDataBytes(store_) / state_.rows().size() * buckets.size();
  }
  std::uint64_t bytes = 0;
  for (const store::KeyRange& range : RangesOf(level, buckets, state_.bucket_count())) {
    bytes += store_.ApproximateBytes(range.begin, range.end);
  }
  return bytes;
}

Source::Jobs::iterator Source::FinishJob(Jobs::iterator it, Status status) {
  if (!it->second.split_task.empty()) SplitFailed(it->second.split_task, status);
  if (it->second.order.order != 0) {
    out_.actions.push_back(OrderFinished{it->second.order.order, {}, std::move(status), 0});
  }
  return jobs_.erase(it);
}

void Source::DriveJobs() {
  for (auto it = jobs_.begin(); it != jobs_.end();) {
    Job& job = it->second;
    if (job.open != 0) {
      ++it;
      continue;
    }
    if (Status compared = comparison_.MaySend(job.order.buckets); !compared.ok()) {
      WakeBy(job.give_up_at);
      it = now_ >= job.give_up_at ? FinishJob(it, std::move(compared)) : std::next(it);
      continue;
    }
    if (now_ >= job.give_up_at) {
      const std::string name = NameOf(state_.topology(), job.order.target);
      moves_.OnUnresponsive(name, now_);
      it = FinishJob(it, Unresponsive(name));
      continue;
    }
    if (now_ >= job.send_at) {
      v1::TransferMessage message;
      v1::Reserve& reserve = *message.mutable_reserve();
      reserve.set_number(it->first);
      reserve.set_level(job.order.level);
      FillSet(job.set, reserve.mutable_set());
      reserve.set_bytes(job.bytes);
      reserve.set_limit(job.order.limit);
      Emit(job.order.target, std::move(message));
      job.send_at = now_ + job.backoff.Next(random_);
    }
    WakeBy(std::min(job.send_at, job.give_up_at));
    ++it;
  }
}

// ---- sending ------------------------------------------------------------------------------------

Token Source::ProposeControl(v1::Control control) {
  const Token token = next_number_++;
  out_.actions.push_back(Propose{token, std::move(control)});
  return token;
}

void Source::ProposeStep(const TransferId& id, Transfer& t, v1::TransferStep::Kind kind,
                         std::string_view why) {
  if (t.pending != 0) return;
  if (now_ < t.propose_at) return WakeBy(t.propose_at);
  v1::Control control;
  v1::TransferStep& step = *control.mutable_step();
  step.set_kind(kind);
  *step.mutable_id() = ToProto(id);
  step.set_why(std::string(why));
  if (kind == v1::TransferStep::FORWARDED) step.set_sent_bytes(t.stream->bytes_cut());
  if (kind == v1::TransferStep::SENT && state_.version() >= kJournalFormat) {
    *step.mutable_target_history() = t.prepared_at;
  }
  t.pending = ProposeControl(std::move(control));
  t.pending_kind = kind;
}

void Source::Emit(ShardUid to, v1::TransferMessage message, Lane lane) {
  out_.actions.push_back(Addressed(state_, term_, to, std::move(message), lane));
}

void Source::SendActivate(const bucket::Outgoing& x) {
  v1::TransferMessage message;
  *message.mutable_activate()->mutable_id() = ToProto(x.id);
  Emit(x.target, std::move(message));
}

void Source::Ask(ShardUid peer, const bucket::Outgoing& x) {
  v1::TransferMessage message;
  v1::Question& question = *message.mutable_question();
  *question.mutable_id() = ToProto(x.id);
  question.set_asker_term(term_.value());
  question.set_number(next_number_++);
  question.set_level(x.level);
  for (const bucket::BucketEpoch& b : x.set) question.add_buckets(b.bucket);
  Emit(peer, std::move(message));
}

}  // namespace etalon::transfer
