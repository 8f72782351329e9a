#include "storage/node/calls/map_runs.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "placement/modulus.h"
#include "proto/functions.h"
#include "proto/wire.h"

namespace etalon::storage {

namespace {

// Not executed, and may succeed where the bucket is by now.
bool IsRoutingRefusal(const Status& status) {
  const Reason reason = status.reason();
  // The modulus has doubled since the call was admitted.
  const bool risen = reason == Reason::kBucketOutOfRange && status.code() == Code::kAborted;
  return risen || reason == Reason::kWrongBucket || reason == Reason::kTransferIsInProgress ||
         reason == Reason::kStaleEpoch || reason == Reason::kStaleTopology;
}

bool OnlyReads(Calls& calls, std::string_view function) {
  if (FunctionNamed(function) != Function::kStored) return IsRead(function);
  const Result<Function> declared = calls.functions().Classify(function);
  return declared.ok() && IsRead(*declared);
}

// Callbacks own the run, and `calls` owns the callbacks.
class Run : public std::enable_shared_from_this<Run> {
 public:
  using Parts = std::map<std::uint32_t, std::uint64_t>;  // The epoch of each bucket.

  Run(Calls& calls, const v1::MapRun& request, std::uint8_t at, Parts parts,
      UniqueFunction<void(v1::MapRunReply)> done)
      : calls_(calls),
        reads_(OnlyReads(calls, request.function())),
        topology_{TopologyVersion(request.topology_version()), request.required_drops()},
        started_(calls.Now()),
        deadline_(started_ + Calls::TimeoutOf(request.timeout_millis())),
        parts_(std::move(parts)),
        done_(std::move(done)) {
    reply_.set_id(request.id());
    reply_.set_level(at);
    call_.set_level(at);
    call_.set_mode(v1::MODE_RW);
    call_.set_function(request.function());
    call_.set_args(request.args());
    if (FunctionNamed(request.function()) == Function::kStored) {
      call_.set_read_only(!request.write());
      if (request.has_allowed_spaces()) *call_.mutable_allowed_spaces() = request.allowed_spaces();
    }
    if (request.client() != 0) {
      call_.mutable_request()->set_client(request.client());
      call_.mutable_request()->set_sequence(request.sequence());
      call_.mutable_request()->set_ttl_millis(request.ttl_millis());
      call_.mutable_request()->set_expires_at_millis(request.expires_at_millis());
    }
  }

  // Starts one slice of calls, or answers if the run is complete.
  void Step() {
    stepping_ = true;
    const SteadyTime now = calls_.Now();
    const bool late = now >= deadline_ || (reads_ && now >= started_ + kMapReadTime);
    const std::size_t window =
        std::min(reads_ ? kMapReadsInFlight : kMapWritesInFlight,
                 1 + kMaxMapReplyBytes / std::max<std::size_t>(call_.args().size(), 1));
    for (std::size_t n = in_flight_; n < window && !parts_.empty(); ++n) {
      if (late || Full() || begun_ == kMaxMapParts) {
        reply_.set_more(true);
        parts_.clear();
      } else {
        Begin(now);
      }
    }
    stepping_ = false;
    // With a full window, the next result continues the run.
    if (in_flight_ < window) Proceed();
  }

 private:
  bool Full() const { return bytes_ > kMaxMapReplyBytes; }

  void Begin(SteadyTime now) {
    const auto [bucket, epoch] = *parts_.begin();
    parts_.erase(parts_.begin());
    ++begun_;
    ++in_flight_;
    call_.set_routing_value(bucket);
    call_.set_epoch(epoch);
    call_.set_timeout_millis(static_cast<std::uint32_t>(
        std::chrono::ceil<std::chrono::milliseconds>(deadline_ - now).count()));
    calls_.Handle(
        "", call_.SerializeAsString(), topology_,
        [run = shared_from_this(), bucket = bucket](const Status& status, std::string result) {
          run->Take(bucket, status, std::move(result));
          --run->in_flight_;
          run->Proceed();
        });
  }

  void Take(std::uint32_t bucket, const Status& status, std::string result) {
    // A read can be repeated, so its result may be dropped.
    if (reads_ && Full()) return reply_.set_more(true);
    v1::BucketResult& r = IsRoutingRefusal(status) ? *reply_.add_rest() : *reply_.add_results();
    r.set_bucket(bucket);
    if (!status.ok()) *r.mutable_status() = ToProto(status);
    r.set_result(std::move(result));
    bytes_ += r.ByteSizeLong();
  }

  void Proceed() {
    if (stepping_) return;
    if (!parts_.empty()) {
      stepping_ = true;
      calls_.Later([run = shared_from_this()] { run->Step(); });
    } else if (in_flight_ == 0) {
      done_(std::move(reply_));
    }
  }

  Calls& calls_;
  const bool reads_;
  const CallerTopology topology_;
  const SteadyTime started_;
  const SteadyTime deadline_;
  Parts parts_;  // Not begun yet.
  UniqueFunction<void(v1::MapRunReply)> done_;
  v1::Call call_;
  v1::MapRunReply reply_;
  std::uint64_t bytes_ = 0;
  std::size_t begun_ = 0;
  std::size_t in_flight_ = 0;
  bool stepping_ = false;  // A Step is running or scheduled.
};

Status Check(const v1::MapRun& request, std::uint8_t level, std::uint32_t bucket_count) {
  if (request.buckets_size() > kMaxMapBuckets) {
    return InvalidArgument("a map run names at most " + std::to_string(kMaxMapBuckets) + " buckets",
                           Reason::kTooLarge);
  }
  const Function function = FunctionNamed(request.function());
  if (function == Function::kOther) return UnknownFunction(request.function());
  if (!TraitsOf(function).in_map_calls) {
    return InvalidArgument(
        request.function() +
        " works on one sharding key, not on whole buckets. Use scan or a stored function");
  }
  if (IsWrite(function) && !request.write()) {
    return InvalidArgument(request.function() + " modifies records: set `write` in the request");
  }
  ETALON_RETURN_IF_ERROR(placement::CheckLevel(bucket_count, level));
  for (const auto& b : request.buckets()) {
    ETALON_RETURN_IF_ERROR(placement::CheckBucket({level, b.bucket()}, bucket_count));
  }
  return OkStatus();
}

}  // namespace

void RunMap(Calls& calls, const v1::MapRun& request, std::uint8_t level, std::uint32_t bucket_count,
            UniqueFunction<void(v1::MapRunReply)> done) {
  const auto named = static_cast<std::uint8_t>(std::min<std::uint32_t>(request.level(), 255));
  if (Status s = Check(request, named, bucket_count); !s.ok()) {
    v1::MapRunReply reply;
    reply.set_id(request.id());
    *reply.mutable_status() = ToProto(s);
    return done(std::move(reply));
  }
  const std::uint8_t at =
      RunsAtNamedLevel(request.function(), request.write()) ? named : std::max(named, level);
  Run::Parts parts;  // each once, however often it is named
  for (const auto& b : request.buckets()) {
    for (std::uint32_t part : placement::ExpandBucket({named, b.bucket()}, at, bucket_count)) {
      parts.emplace(part, b.epoch());
    }
  }
  std::make_shared<Run>(calls, request, at, std::move(parts), std::move(done))->Step();
}

}  // namespace etalon::storage
