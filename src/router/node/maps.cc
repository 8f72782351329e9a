#include "router/node/maps.h"

#include <algorithm>
#include <set>
#include <utility>

#include "proto/wire.h"
#include "router/call/verdict.h"

namespace etalon::router {

namespace {

// Of a bucket that waits, and later of its result, beside what the function returns.
constexpr std::uint64_t kBucketBytes = 64;
// Longer than an election.
constexpr Duration kMapBlockedAfter = std::chrono::seconds(5);
constexpr char kMapMemoryLimit[] = "the memory of map calls";

bool LeavesDoubt(const v1::MapRunReply& reply) {
  const auto unknown = [](const auto& part) {
    return part.status().reason() == v1::REASON_OUTCOME_UNKNOWN;
  };
  return unknown(reply) || std::any_of(reply.results().begin(), reply.results().end(), unknown);
}

bool HasResult(const v1::MapRunReply& reply) {
  return std::any_of(
      reply.results().begin(), reply.results().end(),
      [](const v1::BucketResult& result) { return IsAnswer(Judge(FromProto(result.status()))); });
}

std::uint64_t SizeOf(const google::protobuf::RepeatedPtrField<v1::BucketResult>& results) {
  std::uint64_t size = 0;
  for (const v1::BucketResult& result : results) size += result.result().size();
  return size;
}

}  // namespace

Status Maps::Admit(SteadyTime now, const NodeName& client, std::uint64_t request,
                   v1::MapCallRequest call, std::vector<std::uint32_t> buckets, std::uint8_t level,
                   std::uint8_t table_level, std::uint32_t bucket_count) {
  if (maps_.size() >= options_.max_running && !EvictBlocked(now)) {
    host_.NoteRejection("concurrent map calls");
    return ResourceExhausted("too many map calls are running: back off");
  }
  const std::uint64_t bytes = call.args().size() + buckets.size() * kBucketBytes;
  while (bytes_ != 0 && bytes_ + bytes > options_.total_bytes) {
    if (EvictBlocked(now)) continue;
    host_.NoteRejection(kMapMemoryLimit);
    return ResourceExhausted("running map calls use too much memory: back off");
  }
  const SteadyTime deadline =
      now + (call.timeout_millis() == 0 ? options_.default_timeout
                                        : std::chrono::milliseconds(call.timeout_millis()));
  // Random, so that answers to an earlier life of this router do not match.
  if (last_run_ == 0) last_run_ = host_.random().NextId() >> 1;
  const Number number = ++last_;
  const bool writes = call.write();
  const IdLifetime id =
      writes && call.request().client() != 0 ? IdLifetime::From(now, call.request()) : IdLifetime();
  const MapTrace trace{.started = now, .buckets = buckets.size()};
  auto& running = maps_[number];
  running = std::make_unique<Running>(Running{
      client, request, deadline, bytes,
      MapMachine(std::move(call), std::move(buckets), level, bucket_count, deadline, options_.map),
      writes, id, clients_.User(client), trace});
  bytes_ += bytes;
  Perform(now, number, running->machine.Start(now, table_level, host_, host_.random()),
          table_level);
  return OkStatus();
}

void Maps::Perform(SteadyTime now, Number number, MapMachine::Output output, std::uint8_t level) {
  Running& running = *maps_.at(number);
  std::vector<MapMachine::Output> outputs;
  outputs.push_back(std::move(output));
  while (!outputs.empty()) {
    MapMachine::Output next = std::move(outputs.back());
    outputs.pop_back();
    if (next.ask_owners) host_.AskOwners(*next.ask_owners);
    if (next.ask_topology) host_.AskTopology();
    for (ShardUid shard : next.ask_replicas) {
      running.waiting_since.try_emplace(shard, now);
      host_.AskReplicas(shard);
    }
    // Buckets that have never run may start after the TTL, unless a lost run could be among them.
    const SteadyTime start_by = running.in_doubt
                                    ? std::min(running.deadline, running.id.last_retry_in_doubt)
                                    : running.deadline;
    if (!next.runs.empty() && now >= start_by) {
      return Abort(now, number,
                   Unavailable(Reason::kOutcomeUnknown,
                               "the TTL of the request ID allows no further attempt"));
    }
    for (MapMachine::Run& run : next.runs) {
      const std::uint64_t id = ++last_run_;
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(start_by - now);
      running.waiting_since.try_emplace(run.shard, now);
      run.message.set_id(id);
      run.message.set_timeout_millis(
          static_cast<std::uint32_t>(std::clamp<std::int64_t>(left.count(), 1, 0xffffffff)));
      const SendResult sent = host_.SendMapRun(run.to, run.message);
      if (sent == SendResult::kQueued) {
        out_.emplace(id, Out{number, run.ticket, run.to, run.shard, now, run.until});
        continue;
      }
      if (sent == SendResult::kUnknown) host_.NoteUnreachable(run.to);
      outputs.push_back(running.machine.OnNotSent(now, run.ticket, level, host_, host_.random()));
    }
    if (next.finished) return Finish(now, number, std::move(*next.finished));
  }
  alarms_.Set(number, running.machine.wake());
}

void Maps::Finish(SteadyTime now, Number number, v1::MapCallResponse result) {
  Running& running = *maps_.at(number);
  // TOO_LARGE says by itself that buckets have run.
  if (running.writes && running.in_doubt && result.missing() != 0 &&
      result.status().reason() != v1::REASON_TOO_LARGE) {
    *result.mutable_status() = ToProto(AfterLostTry(FromProto(result.status())));
  }
  for (const auto& [id, out] : out_) {
    if (out.number == number) running.trace.OnRunEnded(out.shard, now - out.sent);
  }
  slow_.OnMapFinished(now, running.trace, running.machine.request(), running.user,
                      FromProto(result.status()).code());
  v1::ClientResponse response;
  response.set_id(running.request);
  *response.mutable_map_call() = std::move(result);
  host_.Reply(running.client, response);
  std::erase_if(out_, [number](const auto& run) { return run.second.number == number; });
  alarms_.Clear(number);
  bytes_ -= running.bytes;
  maps_.erase(number);
}

void Maps::Abort(SteadyTime now, Number number, const Status& why) {
  Finish(now, number, maps_.at(number)->machine.GiveUp(now, why).finished.value());
}

void Maps::DropWrites(SteadyTime now, const Status& why) {
  for (auto it = maps_.begin(); it != maps_.end();) {
    const auto& [number, running] = *it++;
    if (running->writes) Abort(now, number, why);
  }
}

bool Maps::EvictBlocked(SteadyTime now) {
  std::set<ShardUid> unresponsive;
  std::vector<std::pair<Number, ShardUid>> blocked;
  for (const auto& [number, running] : maps_) {
    for (const auto& [shard, since] : running->waiting_since) {
      if (now - since >= kMapBlockedAfter) unresponsive.insert(shard);
      if (!unresponsive.contains(shard)) continue;
      blocked.emplace_back(number, shard);
      break;
    }
  }
  if (2 * blocked.size() <= maps_.size()) return false;
  const auto [number, shard] = blocked.back();
  const std::string calls = "map calls that wait for shard " + host_.ShardName(shard);
  host_.NoteRejection(calls);
  const std::string why = "there are too many " + calls;
  Abort(now, number,
        maps_.at(number)->writes ? Unavailable(Reason::kOutcomeUnknown, why)
                                 : ResourceExhausted(why + ": back off"));
  return true;
}

// True when the table changed.
bool Maps::TakeHints(const Out& out, const v1::MapRunReply& reply) {
  if (reply.status().code() != 0) host_.TakeReplicaHints(out.to, FromProto(reply.status()));
  bool news = false;
  for (const v1::BucketResult& rest : reply.rest()) {
    const BucketId bucket{static_cast<std::uint8_t>(reply.level()), rest.bucket()};
    const auto asked = maps_.at(out.number)->machine.Asked(out.ticket, bucket);
    if (asked) news = host_.TakeOwnerHint(bucket, *asked, FromProto(rest.status())) || news;
  }
  return news;
}

void Maps::OnReply(SteadyTime now, const NodeName& from, const v1::MapRunReply& reply,
                   std::uint8_t table_level) {
  const auto it = out_.find(reply.id());
  if (it == out_.end() || it->second.to != from) return;
  const Out out = it->second;
  out_.erase(it);
  Running& running = *maps_.at(out.number);
  running.trace.OnRunEnded(out.shard, now - out.sent);
  MapMachine& machine = running.machine;
  const std::uint64_t bytes = SizeOf(reply.results());
  if (LeavesDoubt(reply)) running.in_doubt = true;
  if (HasResult(reply)) {
    running.waiting_since.erase(out.shard);
    for (const auto& [number, other] : maps_) {
      if (other->writes != running.writes) continue;
      const auto waiting = other->waiting_since.find(out.shard);
      if (waiting != other->waiting_since.end()) waiting->second = now;
    }
  }
  if (bytes_ + bytes > options_.total_bytes) {
    host_.NoteRejection(kMapMemoryLimit);
    return Perform(
        now, out.number,
        machine.GiveUp(now, ResourceExhausted(
                                "the results of running map calls use too much memory: back off")),
        table_level);
  }
  running.bytes += bytes;
  bytes_ += bytes;
  if (const Status s = host_.ReachLevel(reply.level()); !s.ok()) {
    // Whatever it did, its answer cannot be read.
    running.in_doubt = true;
    return Perform(
        now, out.number,
        machine.OnLost(now, out.ticket, Loss::kSilent, table_level, host_, host_.random()),
        table_level);
  }
  const auto level = static_cast<std::uint8_t>(std::max<std::uint32_t>(table_level, reply.level()));
  const bool news = TakeHints(out, reply);
  Perform(now, out.number,
          machine.OnReply(now, out.ticket, reply, level, news, host_, host_.random()), level);
}

void Maps::OnPeerLost(SteadyTime now, const NodeName& peer, Loss why, std::uint8_t table_level) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, out] : out_) {
    if (out.to == peer) lost.push_back(id);
  }
  for (std::uint64_t id : lost) {
    const auto it = out_.find(id);
    if (it == out_.end()) continue;
    const Out out = it->second;
    out_.erase(it);
    maps_.at(out.number)->in_doubt = true;
    maps_.at(out.number)->trace.OnRunEnded(out.shard, now - out.sent);
    MapMachine& machine = maps_.at(out.number)->machine;
    Perform(now, out.number,
            machine.OnLost(now, out.ticket, why, table_level, host_, host_.random()), table_level);
  }
}

void Maps::OnLeader(SteadyTime now, ShardUid shard, const NodeName& leader) {
  if (leader.empty()) return;
  for (const auto& [number, running] : maps_) {
    if (running->machine.OnLeader(now, shard, leader)) {
      running->in_doubt = true;
      alarms_.Set(number, running->machine.wake());
    }
  }
}

void Maps::OnWake(SteadyTime now, std::uint8_t table_level) {
  for (Number number : alarms_.TakeDue(now)) {
    for (const auto& [id, out] : out_) {
      if (out.number == number && now >= out.until) maps_.at(number)->in_doubt = true;
    }
    MapMachine& machine = maps_.at(number)->machine;
    Perform(now, number, machine.OnWake(now, table_level, host_, host_.random()), table_level);
  }
}

}  // namespace etalon::router
