#include "storage/node/node.h"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <utility>

#include "proto/replies.h"
#include "proto/wire.h"
#include "storage/node/calls/map_runs.h"

namespace etalon::storage {

namespace {

// What found no room in a stream tries again after.
constexpr Duration kReplyRetry = std::chrono::milliseconds(5);
constexpr Duration kTickInterval = std::chrono::milliseconds(100);

}  // namespace

Node::Node(Env env, NodeOptions options, store::StoreFactory& stores,
           UniqueFunction<void(const Status&)> fatal, std::shared_ptr<BackgroundBudget> budget)
    : env_(env),
      options_(std::move(options)),
      fatal_(std::move(fatal)),
      budget_(budget ? std::move(budget)
                     : std::make_shared<BackgroundBudget>(env.clock, options_.transfers.rate_unit)),
      started_(env.clock.Now()),
      files_(env_, options_, stores, stats_) {}

Node::~Node() {
  admin_.reset();
  shard_.reset();
}

void Node::Tick() {
  if (shard_) shard_->peers().ConnectMembers(&env_.net, env_.clock.Now());
  const SteadyTime due = env_.clock.Now() + kTickInterval;
  env_.core.PostAt(due, tasks_.Bind([this, due] {
    stats_.loop_lag_seconds.Add(std::max(env_.clock.Now() - due, Duration::zero()));
    Tick();
  }));
}

Status Node::Start() {
  const Identity wanted{options_.collection, options_.shard, options_.replica, MemberId()};
  auto found = ReadIdentity(env_.disk);
  if (found.ok()) {
    ETALON_RETURN_IF_ERROR(CheckIdentity(*found, wanted));
    identity_ = *found;
    // The previous process may have ended before it synced the name, which the log must not
    // outlive.
    env_.disk.Submit({DiskOp::SyncDir("")}, [](const Status&) {});
    return StartShard();
  }
  if (found.status().code() != Code::kNotFound) return found.status();
  if (auto names = env_.disk.List(""); names.ok()) {
    for (const std::string& name : *names) {
      if (name == std::string(kLogDir) + "/" || name == std::string(kStoreDir) + "/" ||
          name == kFormFile) {
        return DataLoss("the data directory holds '" + name +
                        "' but no identity file: it is not an Etalon data directory, or it is "
                        "incomplete. Nothing was modified");
      }
    }
  }
  identity_ = wanted;
  identity_.member = MemberId(env_.random.NextId());
  // Nothing of this disk may be known to anybody before its incarnation is durable.
  env_.disk.Submit(WriteIdentity(identity_), tasks_.Bind([this](Status status) {
    if (status.ok()) status = StartShard();
    if (!status.ok()) Fatal(status.Annotate("initializing a new data directory"));
  }));
  return OkStatus();
}

void Node::StopShard() {
  rebuild_.Abort();
  admin_.reset();
  shard_.reset();
}

Status Node::StartShard() {
  StopShard();
  // A forced recovery keeps the store, which cannot be reopened while the read pool has snapshots.
  // So does a rebuild.
  const bool keeps_store = recovery_.running() || rebuild_.switching();
  ETALON_RETURN_IF_ERROR(keeps_store ? files_.ReopenLog() : files_.Open());
  ETALON_ASSIGN_OR_RETURN(const bool resumed, bootstrap_.ResumeIfInterrupted());
  if (resumed) return OkStatus();
  if (files_.stores().Current() != nullptr && files_.log().recovered().blank) {
    return DataLoss(
        "the store exists but the log is missing. The replica must be rebuilt from its peers");
  }
  if (recovery_.ResumeIfInterrupted()) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(shard_, Shard::Open({env_, options_, identity_, files_.stores(),
                                               files_.log(), stats_, *budget_, *this},
                                              files_.store_damage()));
  admin_ = std::make_unique<Admin>(env_, *shard_, identity_, stats_, files_.log(), started_);
  if (!std::exchange(ticking_, true)) Tick();
  return OkStatus();
}

void Node::Form(const v1::FormRequest& request, Bootstrap::Done done) {
  if (Busy())
    return done(
        Unavailable(Reason::kNone, "a bootstrap is in progress on this replica. Retry later"));
  bootstrap_.Start(request, shard_ && !shard_->formed(), std::move(done));
}

void Node::Recover(const v1::RecoverRequest& request, ForcedRecovery::Done done) {
  if (Busy() || shard_ == nullptr || !shard_->formed()) return done(Unformed());
  const auto raft = shard_->replica().status();
  const Term missed = shard_->gate().MissedRecovery();
  const Status allowed =
      missed || shard_->Diverged() ? OkStatus() : shard_->gate().MajorityIsLost();
  recovery_.Start(request, {std::max(raft.term, missed), raft.commit, allowed}, std::move(done));
}

Status Node::StartRebuild(const v1::RebuildRequest& request) {
  if (ShardUid(request.shard()) != identity_.shard ||
      MemberId(request.member()) != identity_.member) {
    return InvalidArgument("the rebuild request must name this replica's shard and disk: shard " +
                           ToHex(identity_.shard.value()) + ", disk " +
                           ToHex(identity_.member.value()));
  }
  if (rebuild_.switching()) return OkStatus();
  const auto reject = [this](const std::string& why) {
    return FailedPrecondition(Reason::kNone, "replica " + identity_.replica + " " + why);
  };
  if (!shard_ || !shard_->formed()) return reject("has no state to rebuild");
  if (shard_->Diverged()) return reject("has diverged from its shard");
  if (!shard_->health().damaged()) return reject("is not damaged");
  rebuild_.Start(shard_->salvage().replica(), shard_->salvage().source());
  return OkStatus();
}

// ---- messages
// -----------------------------------------------------------------------------------------------------

void Node::OnMessage(const NodeName& from, Lane, std::string_view bytes) {
  if (ended_) return;
  v1::NodeMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    stats_.Count("malformed_messages");
    return;
  }
  if (!IsForCollection(message, identity_.collection)) {
    stats_.Count("foreign_messages");
    return;
  }
  switch (message.body_case()) {
    case v1::NodeMessage::kRaft:
      if (shard_ && message.raft().shard() == identity_.shard.value())
        shard_->OnRaft(from, message.raft());
      return;
    case v1::NodeMessage::kTransfer:
      if (shard_ && shard_->formed())
        shard_->resharding().OnTransfer(from, std::move(*message.mutable_transfer()));
      return;
    case v1::NodeMessage::kTable:
      if (shard_) shard_->tables().OnMessage(from, std::move(*message.mutable_table()));
      return;
    case v1::NodeMessage::kBalance:
      if (shard_ && shard_->formed()) shard_->resharding().OnBalance(from, message.balance());
      return;
    case v1::NodeMessage::kSubscribe: {
      if (shard_ && shard_->formed()) return shard_->feed().OnSubscribe(from, message.subscribe());
      v1::NodeMessage out;
      out.mutable_feed()->set_subscription(message.subscribe().subscription());
      out.mutable_feed()->set_shard(identity_.shard.value());
      *out.mutable_feed()->mutable_status() = ToProto(Unformed());
      return Send(from, Lane::kControl, std::move(out));
    }
    case v1::NodeMessage::kCallFrame:
      return OnCalls(from, message.call_frame());
    case v1::NodeMessage::kAdminCall:
      return OnAdmin(from, message.admin_call());
    case v1::NodeMessage::kMapRun:
      return OnMapRun(from, message.map_run());
    case v1::NodeMessage::kJournalRequest:
      return OnJournalRequest(from, std::move(*message.mutable_journal_request()));
    case v1::NodeMessage::kPing:
      return OnPing(from, message.ping());
    case v1::NodeMessage::kSuspicion:
      if (shard_ && shard_->formed() && message.suspicion().shard() == identity_.shard.value())
        shard_->resharding().OnSuspicion(message.suspicion());
      return;
    case v1::NodeMessage::kFetchTopology:
      return OnFetchTopology(from, message.fetch_topology());
    case v1::NodeMessage::kTopology:
      if (shard_ && !shard_->formed()) shard_->peers().SetTopology(message.topology(), &env_.net);
      return;
    case v1::NodeMessage::kSalvage:
      return OnSalvage(from, message.salvage());
    case v1::NodeMessage::kFeed:
    case v1::NodeMessage::kReplyFrame:
    case v1::NodeMessage::kAdminReply:
    case v1::NodeMessage::kMapRunReply:
    case v1::NodeMessage::kClientRequest:
    case v1::NodeMessage::kClientReply:
    case v1::NodeMessage::kClientCalls:
    case v1::NodeMessage::kClientReplies:
    case v1::NodeMessage::kPong:
    case v1::NodeMessage::kJournalResponse:
    case v1::NodeMessage::BODY_NOT_SET:
      stats_.Count("unexpected_messages");
      return;
  }
}

bool Node::IsCaughtUpVoter() const {
  // Longer than an election, so that a change of leader does not make the whole shard unready.
  const Duration tolerance = std::chrono::seconds(2) + 2 * options_.election_timeout;
  if (!Serving() || !shard_->formed() || shard_->gate().Staleness() > tolerance) return false;
  const auto& voters = shard_->replica().members().voters;
  return std::find(voters.begin(), voters.end(), identity_.member) != voters.end();
}

Status Node::Unformed() const {
  if (shard_ && shard_->halted()) return shard_->health().ForCaller(shard_->Stuck());
  return FailedPrecondition(
      Reason::kUnformed,
      "replica " + identity_.replica +
          " is uninitialized: it is waiting to be bootstrapped or to join its shard");
}

void Node::OnCalls(const NodeName& from, std::string_view bytes) {
  google::protobuf::Arena arena;
  v1::CallFrame& frame = *google::protobuf::Arena::CreateMessage<v1::CallFrame>(&arena);
  if (!frame.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    stats_.Count("malformed_messages");
    return;
  }
  const bool formed = shard_ && shard_->formed();
  const bool stuck = shard_ && !shard_->Stuck().ok();
  if (formed && !stuck && !shard_->Diverged()) return shard_->calls().Handle(from, frame);
  const Status disabled =
      stuck ? shard_->health().ForCaller(shard_->Stuck())
            : Unavailable(Reason::kStorageIsDisabled,
                          "replica " + identity_.replica +
                              (formed ? " has diverged from its shard" : " is not serving yet"));
  for (const std::string& call_bytes : frame.calls()) {
    v1::Call call;
    if (call.ParseFromString(call_bytes)) SendReply(from, EncodeReply(call.id(), disabled, {}));
  }
}

void Node::OnAdmin(const NodeName& from, const v1::AdminCall& call) {
  auto answer = tasks_.Bind([this, from, id = call.id()](v1::AdminResponse response) {
    if (response.has_info()) {
      response.mutable_info()->set_deployment(options_.deployment.value());
      if (auto state = rebuild_.Describe()) *response.mutable_info()->mutable_rebuild() = *state;
      if (shard_)
        response.mutable_info()->set_addresses_version(shard_->peers().addresses_version());
    }
    v1::NodeMessage out;
    out.mutable_admin_reply()->set_id(id);
    *out.mutable_admin_reply()->mutable_response() = std::move(response);
    Send(from, Lane::kControl, std::move(out));
  });
  auto finish = [answer](const Status& status) mutable {
    answer(status.ok() ? AdminDone() : AdminFailure(status));
  };
  const auto& request = call.request();
  if (request.has_form()) return Form(request.form(), finish);
  if (request.has_recover()) return Recover(request.recover(), finish);
  if (request.has_rebuild()) return finish(StartRebuild(request.rebuild()));
  if (shard_ && request.has_apply_addresses()) {
    const v1::Topology& topology = request.apply_addresses().topology();
    const Status ours = CheckAddressesAreOurs(topology, identity_.collection, options_.deployment);
    if (ours.ok()) shard_->peers().SetAddresses(topology, &env_.net);
    return finish(ours);
  }
  if (shard_ && (shard_->formed() || request.has_info() || request.has_salvage()))
    return admin_->Handle(request, answer);
  if (request.has_info()) {
    v1::AdminResponse out;
    out.mutable_info()->set_replica(identity_.replica);
    out.mutable_info()->set_max_format(options_.max_format);
    return answer(std::move(out));
  }
  finish(Unformed());
}

void Node::OnSalvage(const NodeName& from, const v1::SalvageMessage& message) {
  if (!shard_ || !shard_->salvage().Admit(from, message)) return;
  if (message.has_request()) return shard_->salvage().OnRequest(from, message);
  rebuild_.OnResponse(message);
}

void Node::OnPing(const NodeName& from, const v1::Ping& ping) {
  if (shard_) shard_->proposer().clock().OnRouterClock(FromUnixMillis(ping.wall_time_millis()));
  v1::NodeMessage out;
  v1::Pong& pong = *out.mutable_pong();
  pong.set_id(ping.id());
  pong.set_replica(identity_.replica);
  pong.set_shard(identity_.shard.value());
  if (shard_ && shard_->formed()) {
    shard_->gate().OnTermSeen(Term(ping.term()));
    pong.set_ready(!shard_->Diverged() && shard_->Stuck().ok());
    pong.set_leader(shard_->is_leader() && shard_->replica().HasLease());
    pong.set_leader_name(shard_->leader_name());
    pong.set_term(shard_->replica().status().term.value());
    pong.set_applied_index(shard_->state().applied_index().value());
    pong.set_lag_millis(static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(
            std::max(shard_->gate().lag(), shard_->gate().since_leader()))
            .count()));
    pong.set_topology_version(shard_->state().topology().version());
  }
  Send(from, Lane::kControl, std::move(out));
}

void Node::OnFetchTopology(const NodeName& from, const v1::FetchTopology& request) {
  if (!shard_ || !shard_->formed() || shard_->state().topology().version() <= request.have())
    return;
  v1::NodeMessage out;
  *out.mutable_topology() = shard_->state().topology();
  Send(from, Lane::kControl, std::move(out));
}

void Node::OnMapRun(const NodeName& from, const v1::MapRun& request) {
  auto answer = tasks_.Bind([this, from](v1::MapRunReply reply) {
    v1::NodeMessage out;
    *out.mutable_map_run_reply() = std::move(reply);
    Send(from, Lane::kControl, std::move(out));
  });
  Status status;
  if (!shard_ || !shard_->formed()) {
    status = Unformed();
  } else if (!shard_->is_leader()) {
    status = shard_->NotLeader();
  }
  if (!status.ok()) {
    v1::MapRunReply reply;
    reply.set_id(request.id());
    *reply.mutable_status() = ToProto(status);
    return answer(std::move(reply));
  }
  RunMap(shard_->calls(), request, shard_->state().level(), shard_->state().bucket_count(), answer);
}

void Node::OnJournalRequest(const NodeName& from, v1::JournalRequest request) {
  if (shard_ && shard_->formed()) return shard_->journal_reads().Handle(from, std::move(request));
  v1::NodeMessage out;
  out.mutable_journal_response()->set_id(request.id());
  *out.mutable_journal_response()->mutable_status() = ToProto(Unformed());
  Send(from, Lane::kControl, std::move(out));
}

void Node::Send(const NodeName& to, Lane lane, v1::NodeMessage message) {
  message.set_collection(identity_.collection.value());
  (void)env_.net.Send(to, lane,
                      Serialize(message));  // may be lost anyway: every protocol above asks again
}

void Node::SendReply(const NodeName& to, std::string reply) {
  replies_.Add(to, std::move(reply));
  if (std::exchange(flush_scheduled_, true)) return;
  env_.core.Post(tasks_.Bind([this] { FlushReplies(); }));
}

void Node::FlushReplies() {
  flush_scheduled_ = false;
  const Replies::Flushed flushed = replies_.Flush([this](const NodeName& to, std::string frame) {
    v1::NodeMessage out;
    out.set_collection(identity_.collection.value());
    out.set_reply_frame(std::move(frame));
    return env_.net.Send(to, Lane::kControl, Serialize(out));
  });
  if (shard_ && shard_->formed()) {
    for (const NodeName& peer : flushed.gone) shard_->calls().Forget(peer);
    for (const NodeName& peer : flushed.ready) shard_->calls().Resume(peer);
  }
  if (replies_.empty() || std::exchange(flush_scheduled_, true)) return;
  env_.core.PostAt(env_.clock.Now() + kReplyRetry, tasks_.Bind([this] { FlushReplies(); }));
}

void Node::OnChecksumMarker(std::uint64_t id) {
  if (admin_) admin_->OnChecksumMarker(id);
}

void Node::Fatal(const Status& status) {
  if (std::exchange(ended_, true)) return;
  env_.log.Error("fatal", {{"why", status.ToString()}});
  // Later: whoever found it out may still be in the middle of something.
  env_.core.Post(tasks_.Bind([this, status] { fatal_(status); }));
}

void Node::Shutdown(Deadline deadline, UniqueFunction<void()> done) {
  auto shared = std::make_shared<UniqueFunction<void()>>(std::move(done));
  if (!shard_ || !shard_->is_leader() || !shard_->replica().BestSuccessor())
    return WaitQuiet(deadline, shared);
  shard_->health().HandOver(std::nullopt, deadline, [this, deadline, shared](const Status& status) {
    if (!status.ok()) env_.log.Warning("hand_over_failed", {{"why", status.ToString()}});
    WaitQuiet(deadline, shared);
  });
}

void Node::WaitQuiet(Deadline deadline, std::shared_ptr<UniqueFunction<void()>> done) {
  const bool quiet = (!shard_ || shard_->Quiet()) && replies_.empty();
  if (quiet || deadline.Passed(env_.clock.Now())) return (*done)();
  env_.core.PostAt(env_.clock.Now() + std::chrono::milliseconds(10),
                   tasks_.Bind([this, deadline, done] { WaitQuiet(deadline, done); }));
}

}  // namespace etalon::storage
