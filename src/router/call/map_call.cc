#include "router/call/map_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "placement/modulus.h"
#include "proto/elements.h"
#include "proto/wire.h"
#include "router/call/verdict.h"

namespace etalon::router {

MapMachine::MapMachine(v1::MapCallRequest request, std::vector<std::uint32_t> buckets,
                       std::uint8_t level, std::uint32_t bucket_count, SteadyTime deadline,
                       const MapOptions& options)
    : request_(std::move(request)),
      bucket_count_(bucket_count),
      deadline_(deadline),
      options_(options),
      backoff_(options.backoff_base, options.backoff_cap) {
  again_.reserve(buckets.size());
  for (std::uint32_t bucket : buckets) again_.push_back({level, bucket});
}

void MapMachine::Again(std::uint32_t bucket, std::uint8_t level) {
  again_.push_back({level, bucket});
}

void MapMachine::Record(std::uint32_t bucket, std::uint8_t level, ShardUid shard,
                        const Status& status, std::string result) {
  v1::MapResult out;
  out.set_level(level);
  out.set_bucket(bucket);
  out.set_shard(shard.value());
  if (!status.ok()) *out.mutable_status() = ToProto(unsure_ ? AfterLostTry(status) : status);
  out.set_result(std::move(result));
  const std::uint64_t size = out.ByteSizeLong() + kElementOverhead;
  if (bytes_ + size > options_.result_bytes) {
    ++dropped_;
    return;
  }
  bytes_ += size;
  *response_.add_results() = std::move(out);
}

void MapMachine::Lose(const Out& run, const Status& why) {
  last_ = why;
  if (safe()) {
    unsure_ = request_.write();
    for (const auto& [bucket, epoch] : run.buckets) Again(bucket, run.level);
    return;
  }
  lost_ += run.buckets.size();
  last_ = Unavailable(Reason::kOutcomeUnknown,
                      "a shard's response was lost and the write may have been applied: set a "
                      "request ID so that writes can be retried safely; " +
                          why.message());
}

void MapMachine::Distribute(std::uint8_t table_level, Routing& routing, Output& out) {
  // What is queued but not sent goes the same way: the table may have grown or moved.
  for (const auto& [shard, queue] : queues_) {
    for (const auto& [bucket, epoch] : queue) again_.push_back(bucket);
  }
  queues_.clear();
  std::vector<BucketId> todo = std::move(again_);
  again_.clear();
  for (const BucketId& coarse : todo) {
    const std::uint8_t level = at_named_level() ? coarse.level : table_level;
    for (std::uint32_t bucket : placement::ExpandBucket(coarse, level, bucket_count_)) {
      const auto owner = routing.Find(RoutingValue(bucket));
      if (!owner) {
        out.ask_owners = ShardUid();
        if (last_.ok()) {
          last_ = Unavailable(Reason::kNoRouteToBucket, "the owner of a bucket is not known");
        }
        Again(bucket, level);
      } else if (!routing.Knows(owner->shard)) {
        out.ask_topology = true;
        last_ = Unavailable(Reason::kNoSuchReplicaset,
                            "shard " + ToHex(owner->shard.value()) + " is not in the topology");
        Again(bucket, level);
      } else {
        queues_[owner->shard].emplace_back(BucketId{level, bucket}, owner->epoch);
      }
    }
  }
}

void MapMachine::Pump(SteadyTime now, Routing& routing, Output& out) {
  std::set<ShardUid> busy;
  for (const auto& [ticket, run] : out_) busy.insert(run.shard);
  for (auto it = queues_.begin(); it != queues_.end();) {
    auto& [shard, queue] = *it;
    if (busy.contains(shard)) {
      ++it;
      continue;
    }
    const auto leader = routing.Leader(shard);
    if (!leader) {
      out.ask_replicas.push_back(shard);
      if (last_.ok()) last_ = Unavailable(Reason::kMissingMaster, "no leader of a shard is known");
      for (const auto& [bucket, epoch] : queue) again_.push_back(bucket);
      it = queues_.erase(it);
      continue;
    }
    // A run names buckets of one level.
    const std::uint8_t level = queue.back().first.level;
    const auto others = std::stable_partition(
        queue.begin(), queue.end(), [level](const auto& one) { return one.first.level != level; });
    const std::size_t keep =
        queue.size() - std::min<std::size_t>(queue.end() - others, options_.run_buckets);
    Run run{*leader, shard, {}, deadline_, ++tickets_};
    run.message.set_level(level);
    run.message.set_function(request_.function());
    run.message.set_args(request_.args());
    run.message.set_write(request_.write());
    run.message.set_client(request_.request().client());
    run.message.set_sequence(request_.request().sequence());
    run.message.set_ttl_millis(request_.request().ttl_millis());
    run.message.set_expires_at_millis(request_.request().expires_at_millis());
    if (request_.has_allowed_spaces()) {
      *run.message.mutable_allowed_spaces() = request_.allowed_spaces();
    }
    // Repeating a run of slow functions would only discard its results.
    if (safe() && FunctionNamed(request_.function()) != Function::kStored) {
      run.until = std::min(deadline_, now + std::max(options_.run_try, (deadline_ - now) / 3));
    }
    Out sent{shard, *leader, level, {}, run.until, false};
    for (std::size_t i = keep; i < queue.size(); ++i) {
      v1::BucketEpoch& named = *run.message.add_buckets();
      named.set_bucket(queue[i].first.number);
      named.set_epoch(queue[i].second.value());
      sent.buckets.emplace(queue[i].first.number, queue[i].second);
    }
    queue.resize(keep);
    out_.emplace(run.ticket, std::move(sent));
    out.runs.push_back(std::move(run));
    it = queue.empty() ? queues_.erase(it) : std::next(it);
  }
}

MapMachine::Output MapMachine::Proceed(SteadyTime now, std::uint8_t level, bool distribute,
                                       Routing& routing, Random& random) {
  Output out;
  const bool over = now >= deadline_;
  if (dropped_ != 0) {
    last_ = ResourceExhausted(
        fmt::format("the results exceed {} bytes: request fewer buckets", options_.result_bytes),
        Reason::kTooLarge);
  }
  if (over || dropped_ != 0) {
    out.finished = Result(now);
    return out;
  }
  if (!refusal_.ok()) {  // nothing more is begun; what has begun is waited for
    if (out_.empty()) out.finished = Result(now);
    return out;
  }
  if (distribute) Distribute(level, routing, out);
  Pump(now, routing, out);
  if (!again_.empty() && (distribute || again_at_ <= now)) {
    again_at_ = now + backoff_.Next(random);
  }
  if (again_.empty() && queues_.empty() && out_.empty()) out.finished = Result(now);
  return out;
}

v1::MapCallResponse MapMachine::Result(SteadyTime now) {
  if (!refusal_.ok() && lost_ == 0) last_ = refusal_;
  std::uint64_t missing = lost_ + dropped_ + again_.size();
  for (const auto& [shard, queue] : queues_) missing += queue.size();
  for (const auto& [ticket, run] : out_) missing += run.buckets.size();
  if (missing != 0) {
    // Buckets of a run that is still out may have been run.
    if (request_.write() && (lost_ != 0 || !out_.empty())) {
      last_ = Unavailable(
          Reason::kOutcomeUnknown,
          "the function may or may not have run on some buckets; last error: " + last_.message());
    } else if (last_.ok()) {
      last_ = DeadlineExceeded("deadline exceeded");
    }
    const Code code = now >= deadline_ && last_.reason() != Reason::kOutcomeUnknown
                          ? Code::kDeadlineExceeded
                          : last_.code();
    *response_.mutable_status() = ToProto(Status(
        code, last_.reason(), fmt::format("{} buckets have no result; ", missing) + last_.message(),
        last_.hint()));
    if (!request_.partial()) response_.clear_results();
  }
  response_.set_missing(missing);
  return std::move(response_);
}

MapMachine::Output MapMachine::Start(SteadyTime now, std::uint8_t level, Routing& routing,
                                     Random& random) {
  return Proceed(now, level, true, routing, random);
}

std::optional<Owner> MapMachine::Asked(std::uint64_t ticket, BucketId bucket) const {
  const auto it = out_.find(ticket);
  // At a named level, a shard's hint may be true of only a part of the bucket.
  if (it == out_.end() || bucket.level < it->second.level || at_named_level()) return std::nullopt;
  const Out& run = it->second;
  const auto named = run.buckets.find(
      static_cast<std::uint32_t>(bucket.number % placement::Modulus(bucket_count_, run.level)));
  if (named == run.buckets.end()) return std::nullopt;
  return Owner{run.shard, named->second};
}

MapMachine::Output MapMachine::OnReply(SteadyTime now, std::uint64_t ticket,
                                       const v1::MapRunReply& reply, std::uint8_t level, bool news,
                                       Routing& routing, Random& random) {
  const auto it = out_.find(ticket);
  if (it == out_.end()) return {};
  const Out run = std::move(it->second);
  out_.erase(it);
  const Status status = FromProto(reply.status());
  const auto at = static_cast<std::uint8_t>(std::max<std::uint32_t>(reply.level(), run.level));
  std::set<std::uint32_t> open;
  for (const auto& [bucket, epoch] : run.buckets) {
    const auto parts = placement::ExpandBucket({run.level, bucket}, at, bucket_count_);
    open.insert(parts.begin(), parts.end());
  }
  const std::size_t asked = open.size();
  for (const v1::BucketResult& result : reply.results()) {
    if (open.erase(result.bucket()) == 0) continue;  // was not named, or has a result already
    const Status one = FromProto(result.status());
    const Verdict verdict = Judge(one);
    if (IsAnswer(verdict) || (verdict == Verdict::kUnknown && !safe())) {
      Record(result.bucket(), at, run.shard, one, result.result());
    } else {
      unsure_ = unsure_ || (verdict == Verdict::kUnknown && request_.write());
      last_ = one;
      Again(result.bucket(), at);
    }
  }
  const Verdict verdict = Judge(status);
  bool contradicted = false;
  bool halved = false;
  if (status.ok()) {
    for (const v1::BucketResult& rest : reply.rest()) {
      if (!open.contains(rest.bucket())) continue;
      last_ = FromProto(rest.status());
      contradicted = contradicted || Judge(last_) == Verdict::kReroute;
      if (at_named_level() && last_.reason() == Reason::kBucketOutOfRange) {
        open.erase(rest.bucket());
        halved = true;
        const auto next = static_cast<std::uint8_t>(at + 1);
        for (std::uint32_t half :
             placement::ExpandBucket({at, rest.bucket()}, next, bucket_count_)) {
          Again(half, next);
        }
      }
    }
    for (std::uint32_t bucket : open) Again(bucket, at);
  } else if (status.code() == Code::kUnimplemented) {
    refusal_ = status;
    for (std::uint32_t bucket : open) Again(bucket, at);
  } else if (verdict == Verdict::kUnknown && !safe()) {
    lost_ += open.size();
    last_ = status;
  } else if (IsAnswer(verdict)) {
    for (std::uint32_t bucket : open) Record(bucket, at, run.shard, status, {});
  } else {
    unsure_ = unsure_ || (verdict == Verdict::kUnknown && request_.write());
    last_ = status;
    for (std::uint32_t bucket : open) Again(bucket, at);
  }
  if (again_.empty()) backoff_.Reset();
  // What was left out for want of room, or is known to be elsewhere, is asked for at once.
  const bool at_once = news || halved || (reply.more() && open.size() < asked);
  Output out = Proceed(now, level, at_once, routing, random);
  if (verdict == Verdict::kNotLeader) out.ask_replicas.push_back(run.shard);
  if (verdict == Verdict::kTopology) out.ask_topology = true;
  if (contradicted && !news) out.ask_owners = run.shard;
  return out;
}

MapMachine::Output MapMachine::OnLost(SteadyTime now, std::uint64_t ticket, Loss why,
                                      std::uint8_t level, Routing& routing, Random& random) {
  const auto it = out_.find(ticket);
  if (it == out_.end()) return {};
  const Out run = std::move(it->second);
  out_.erase(it);
  Lose(run, Unavailable(Reason::kUnreachableReplicaset, run.to + std::string(DescribeLoss(why))));
  return Proceed(now, level, false, routing, random);
}

MapMachine::Output MapMachine::OnNotSent(SteadyTime now, std::uint64_t ticket, std::uint8_t level,
                                         Routing& routing, Random& random) {
  const auto it = out_.find(ticket);
  if (it == out_.end()) return {};
  const Out run = std::move(it->second);
  out_.erase(it);
  last_ = Unavailable(Reason::kUnreachableReplicaset, run.to + " cannot be reached now");
  for (const auto& [bucket, epoch] : run.buckets) Again(bucket, run.level);
  return Proceed(now, level, false, routing, random);
}

bool MapMachine::OnLeader(SteadyTime now, ShardUid shard, const NodeName& leader) {
  bool changed = false;
  for (auto& [ticket, run] : out_) {
    if (run.shard != shard || run.to == leader || run.deposed) continue;
    run.deposed = true;
    run.until = std::min(run.until, now + options_.deposed_grace);
    changed = true;
  }
  return changed;
}

MapMachine::Output MapMachine::OnWake(SteadyTime now, std::uint8_t level, Routing& routing,
                                      Random& random) {
  if (now < deadline_) {
    std::vector<std::uint64_t> silent;
    for (const auto& [ticket, run] : out_) {
      if (run.until <= now) silent.push_back(ticket);
    }
    for (std::uint64_t ticket : silent) {
      const Out run = std::move(out_.at(ticket));
      out_.erase(ticket);
      const Loss why = run.deposed ? Loss::kDeposed : Loss::kSilent;
      Lose(run,
           Unavailable(Reason::kUnreachableReplicaset, run.to + std::string(DescribeLoss(why))));
    }
  }
  return Proceed(now, level, !again_.empty() && again_at_ <= now, routing, random);
}

MapMachine::Output MapMachine::GiveUp(SteadyTime now, Status why) {
  last_ = std::move(why);
  Output out;
  out.finished = Result(now);
  return out;
}

SteadyTime MapMachine::wake() const {
  SteadyTime when = deadline_;
  if (!again_.empty() && refusal_.ok()) when = std::min(when, again_at_);
  for (const auto& [ticket, run] : out_) when = std::min(when, run.until);
  return when;
}

}  // namespace etalon::router
