#include "router/node/node.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "common/check.h"

namespace etalon::router {

namespace {

// Some limits are named after a shard or a replica. This is enough for those of 1,024 shards.
constexpr std::size_t kMaxRejectingLimits = 16'384;

}  // namespace

Node::Node(Env env, Options options)
    : env_(env),
      options_(std::move(options)),
      scheduler_(
          env_.core, [this] { OnTimer(); }, [this] { Flush(); }),
      rejections_(options_.alerts.rejected, kMaxRejectingLimits),
      topology_(options_.collection, options_.zone),
      sender_(env_.net, topology_),
      discovery_(env_, options_, topology_, sender_, news_),
      responder_(env_.log, sender_, scheduler_),
      host_(env_, discovery_, sender_, responder_, scheduler_, rejections_),
      slow_calls_(options_.slow_call, env_.log, topology_, discovery_.buckets()),
      calls_(options_.calls, host_, *options_.clients, counters_, slow_calls_),
      maps_(options_.maps, host_, *options_.clients, slow_calls_),
      reporter_(options_, discovery_, counters_, rejections_),
      requests_(env_, options_.calls.default_timeout, discovery_, host_, calls_, maps_,
                watch_steps_, reporter_, responder_) {
  if (options_.topology) {
    if (const Status s = discovery_.ApplyTopology(*options_.topology); !s.ok()) {
      topology_.NoteInvalid(s);
      env_.log.Error("router_topology_refused", {{"why", s.ToString()}});
    }
  }
  Settle();
}

Node::~Node() = default;

TopologyVersion Node::topology_version() const { return topology_.version(); }

v1::RouterInfoResponse Node::Info() const { return reporter_.Info(now()); }

void Node::OnMessage(const NodeName& from, Lane, std::string_view bytes) {
  v1::NodeMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    env_.log.Warning("router_malformed_message", {{"from", from}});
    return;
  }
  const CollectionId mine = topology_.collection();
  // Clients need not name the collection; storages always do.
  const bool anonymous_client =
      message.collection() == 0 && (message.body_case() == v1::NodeMessage::kClientRequest ||
                                    message.body_case() == v1::NodeMessage::kClientCalls);
  if (mine && CollectionId(message.collection()) != mine && !anonymous_client) return;
  Dispatch(from, std::move(message));
  Settle();
}

void Node::OnDisconnect(const NodeName& peer) {
  if (!topology_.directory()) return;
  LosePeer(peer, Loss::kDisconnected);
  discovery_.prober().OnActivity(now(), peer);
  if (const Shard* shard = topology_.directory()->ShardOf(peer)) {
    discovery_.feeds().OnDisconnect(shard->uid, peer);
  }
  Settle();
}

void Node::OnStall() {
  const Status why = Unavailable(
      Reason::kOutcomeUnknown,
      "the router was paused and has dropped its writes in flight: retry with the same request ID");
  calls_.DropWrites(now(), why);
  maps_.DropWrites(now(), why);
  Settle();
}

void Node::NoteRejection(std::string_view limit) { host_.NoteRejection(limit); }

void Node::LosePeer(const NodeName& peer, Loss why) {
  calls_.OnPeerLost(now(), peer, why);
  maps_.OnPeerLost(now(), peer, why, discovery_.buckets().table().level());
  watch_steps_.OnPeerLost(peer);
}

void Node::Dispatch(const NodeName& from, v1::NodeMessage message) {
  if (message.body_case() == v1::NodeMessage::kClientRequest) {
    return requests_.OnClient(from, message.client_request());
  }
  if (message.body_case() == v1::NodeMessage::kClientCalls) {
    return requests_.OnClientCalls(from, message.client_calls());
  }
  if (!topology_.directory()) return;
  switch (message.body_case()) {
    case v1::NodeMessage::kReplyFrame:
      discovery_.prober().OnReplies(from);
      return calls_.OnReplies(now(), from, message.reply_frame());
    case v1::NodeMessage::kFeed:
      return discovery_.OnFeed(from, std::move(*message.mutable_feed()),
                               calls_.AnyWaitsForBuckets());
    case v1::NodeMessage::kPong:
      discovery_.OnPong(from, message.pong());
      return requests_.CheckSyncs(now());
    case v1::NodeMessage::kMapRunReply:
      discovery_.prober().OnReplies(from);
      return maps_.OnReply(now(), from, message.map_run_reply(),
                           discovery_.buckets().table().level());
    case v1::NodeMessage::kJournalResponse:
      discovery_.prober().OnReplies(from);
      return watch_steps_.OnResponse(from, std::move(*message.mutable_journal_response()));
    case v1::NodeMessage::kTopology:
      return discovery_.OnTopology(message.topology());
    case v1::NodeMessage::kClientRequest:
    case v1::NodeMessage::kClientCalls:
    case v1::NodeMessage::kRaft:
    case v1::NodeMessage::kTransfer:
    case v1::NodeMessage::kBalance:
    case v1::NodeMessage::kTable:
    case v1::NodeMessage::kSalvage:
    case v1::NodeMessage::kSubscribe:
    case v1::NodeMessage::kCallFrame:
    case v1::NodeMessage::kAdminCall:
    case v1::NodeMessage::kAdminReply:
    case v1::NodeMessage::kMapRun:
    case v1::NodeMessage::kFetchTopology:
    case v1::NodeMessage::kClientReply:
    case v1::NodeMessage::kClientReplies:
    case v1::NodeMessage::kPing:
    case v1::NodeMessage::kSuspicion:
    case v1::NodeMessage::kJournalRequest:
    case v1::NodeMessage::BODY_NOT_SET:
      return;  // not for routers
  }
}

void Node::Settle() {
  for (;;) {
    if (!news_.buckets.empty()) {
      const auto news = std::exchange(news_.buckets, {});
      const std::uint32_t bucket_count = topology_.directory()->bucket_count();
      for (const BucketNews& n : news) {
        calls_.OnBucketNews(now(), n.bucket, n.writable, bucket_count);
      }
    } else if (!news_.down.empty()) {
      for (const NodeName& peer : std::exchange(news_.down, {})) {
        env_.log.Warning("router_replica_down", {{"replica", peer}});
        LosePeer(peer, Loss::kDown);
      }
    } else if (!news_.replicas.empty()) {
      for (ShardUid shard : std::exchange(news_.replicas, {})) {
        const Leader leader = discovery_.health().LeaderOf(shard);
        discovery_.feeds().OnLeader(shard, leader);
        calls_.OnReplicaNews(now(), shard, leader.name);
        maps_.OnLeader(now(), shard, leader.name);
      }
    } else if (news_.topology) {
      news_.topology = false;
      calls_.OnTopologyNews(now());
    } else {
      break;
    }
  }
  discovery_.CheckReady();
  CheckStopped();
  Arm();
}

void Node::Arm() {
  SteadyTime next = std::min(
      {calls_.wake(), maps_.wake(), watch_steps_.wake(), requests_.wake(), discovery_.wake()});
  if (stop_by_) next = std::min(next, *stop_by_);
  if (!scheduler_.flush_posted()) next = std::min(next, calls_.flush_at());
  scheduler_.Arm(next);
}

void Node::OnTimer() {
  const SteadyTime time = now();
  discovery_.OnWake(time);
  calls_.OnWake(time);
  if (time >= calls_.flush_at()) scheduler_.ScheduleFlush();
  if (maps_.size() != 0) maps_.OnWake(time, discovery_.buckets().table().level());
  watch_steps_.OnWake(time);
  if (time >= requests_.wake()) requests_.CheckSyncs(time);
  discovery_.Housekeep(time);
  Settle();
}

void Node::Flush() {
  const SteadyTime time = now();
  v1::CallFrame head;
  head.set_topology_version(topology_version().value());
  head.set_required_drops(topology_.required_drops());
  calls_.Flush(time, head, [&](const NodeName& peer, std::string frame) {
    discovery_.prober().OnActivity(time, peer);
    v1::NodeMessage message;
    message.set_call_frame(std::move(frame));
    return sender_.Send(peer, std::move(message));
  });
  responder_.Flush();
  Settle();
}

void Node::Stop(Duration grace, UniqueFunction<void()> done) {
  ETALON_CHECK(done && !stop_by_, "Stop is called once, with what to do then");
  stop_by_ = now() + grace;
  stopped_ = std::move(done);
  requests_.Stop();
  Settle();
}

void Node::CheckStopped() {
  if (!stop_by_ || !stopped_) return;
  if ((calls_.size() != 0 || maps_.size() != 0) && now() < *stop_by_) return;
  stop_by_.emplace(SteadyTime::max());
  discovery_.feeds().Stop();
  auto done = std::move(stopped_);
  stopped_ = nullptr;
  env_.core.Post(std::move(done));
}

}  // namespace etalon::router
