#include "rpc/client/router_pipe.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <unordered_map>
#include <utility>
#include <vector>

#include "proto/functions.h"
#include "proto/wire.h"
#include "rpc/addressee.h"
#include "rpc/channel.h"
#include "rpc/client/client_loop.h"
#include "rpc/stream_pool.h"

namespace etalon::rpc {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kSweep{50};
constexpr milliseconds kGrace{100};  // the router's own answer at the deadline says more than ours

SteadyTime Now() { return SteadyTime(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

class RouterPipe::State : public std::enable_shared_from_this<State> {
 public:
  State(const std::string& address, std::uint64_t seed, const Limits& limits,
        const Addressee& addressee, const security::SharedCredentials& credentials)
      : channel_(MakeChannel(address, limits, {credentials})), limits_(limits), random_(seed) {
    metadata_ = MetadataFor(addressee);
  }

  Status Call(v1::ClientCall call, Duration timeout, Done done) {
    std::lock_guard lock(mutex_);
    const SteadyTime now = Now();
    const auto stream = link_.Get(now, random_, [this] { return Open(); });
    if (!stream)
      return Unavailable(Reason::kUnreachableReplicaset,
                         "no connection to the router: try again later");
    const std::uint64_t id = next_id_++;
    const auto millis = std::chrono::ceil<milliseconds>(timeout);
    call.set_id(id);
    call.set_timeout_millis(static_cast<std::uint32_t>(std::max<std::int64_t>(millis.count(), 1)));
    switch (stream->Push(call.SerializeAsString())) {
      case SendResult::kQueued:
        break;
      case SendResult::kFull:
        return ResourceExhausted("too many calls are queued: wait for replies");
      case SendResult::kUnknown:
        return Unavailable(Reason::kUnreachableReplicaset,
                           "the connection to the router broke: try again");
    }
    const SteadyTime expires = now + millis + kGrace;
    pending_.emplace(id, Pending{std::move(done), generation_, expires, IsRepeatable(call)});
    if (!sweeps_) Arm();
    return OkStatus();
  }

  bool Stop(Duration limit) { return pool_->Stop(limit); }
  void Cancel() { pool_->Stop(Duration::zero()); }
  const Counters& counters() const { return *counters_; }

 private:
  struct Pending {
    Done done;
    std::uint64_t generation = 0;  // of the stream it was sent on
    SteadyTime expires;
    bool repeatable = false;
  };

  std::shared_ptr<OutgoingStream> Open() {
    const std::uint64_t generation = ++generation_;
    return pool_->Open({
        .loop = loop_,
        .channel = channel_,
        .method = "/etalon.v1.Router/Pipe",
        .metadata = metadata_,
        .queue_bound = limits_.control_queue,
        .limits = limits_,
        .counters = counters_,
        .on_frame =
            [self = shared_from_this()](Frame frame, UniqueFunction<void()> handled) {
              frame.ForEach([&self](std::string_view reply) { self->OnReply(reply); });
              handled();
            },
        .on_end = [self = shared_from_this(), generation](
                      const std::shared_ptr<OutgoingStream>&,
                      const Status& why) { self->OnEnd(generation, why); },
    });
  }

  void OnReply(std::string_view bytes) {
    v1::ClientReply reply;
    if (!reply.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      ++counters_->malformed;  // the call it was meant for expires
      return;
    }
    Done done;
    {
      std::lock_guard lock(mutex_);
      done = Take(reply.id());
    }
    if (done) done(FromProto(reply.status()), std::move(*reply.mutable_result()));
  }

  void OnEnd(std::uint64_t generation, const Status& why) {
    std::vector<std::pair<std::uint64_t, bool>> lost;
    {
      std::lock_guard lock(mutex_);
      for (const auto& [id, pending] : pending_) {
        if (pending.generation == generation) lost.emplace_back(id, pending.repeatable);
      }
    }
    std::sort(lost.begin(), lost.end());
    for (const auto& [id, repeatable] : lost) {
      Fail(id, Unavailable(repeatable ? Reason::kUnreachableReplicaset : Reason::kOutcomeUnknown,
                           "the connection to the router broke: " + why.ToString()));
    }
  }

  // Looks at all calls: few live to see a sweep, so that is cheaper than an order by deadline.
  void Sweep() {
    std::vector<std::uint64_t> expired;
    {
      std::lock_guard lock(mutex_);
      const SteadyTime now = Now();
      for (const auto& [id, pending] : pending_) {
        if (pending.expires <= now) expired.push_back(id);
      }
    }
    std::sort(expired.begin(), expired.end());
    for (const std::uint64_t id : expired) {
      Fail(id,
           DeadlineExceeded("the router did not respond in time: the call may still take effect"));
    }
    std::lock_guard lock(mutex_);
    sweeps_ = false;
    if (!pending_.empty()) Arm();
  }

  void Arm() {
    sweeps_ = true;
    loop_.executor.Post([weak = weak_from_this(), &executor = loop_.executor] {
      executor.PostAt(Now() + kSweep, [weak] {
        if (const std::shared_ptr<State> self = weak.lock()) self->Sweep();
      });
    });
  }

  void Fail(std::uint64_t id, const Status& why) {
    Done done;
    {
      std::lock_guard lock(mutex_);
      done = Take(id);
    }
    if (done) done(why, {});
  }

  // Empty when the call was answered before.
  Done Take(std::uint64_t id) {
    const auto found = pending_.find(id);
    if (found == pending_.end()) return {};
    Done done = std::move(found->second.done);
    pending_.erase(found);
    return done;
  }

  const Loop loop_ = ClientLoop();
  const std::shared_ptr<grpc::Channel> channel_;
  std::map<std::string, std::string> metadata_;  // of each stream
  const Limits limits_;
  const std::shared_ptr<Counters> counters_ = std::make_shared<Counters>();
  const std::shared_ptr<StreamPool> pool_ = std::make_shared<StreamPool>();

  std::mutex mutex_;
  Random random_;
  Link link_;
  std::uint64_t generation_ = 0;
  std::uint64_t next_id_ = 1;
  std::unordered_map<std::uint64_t, Pending> pending_;
  bool sweeps_ = false;  // while calls are pending
};

RouterPipe::RouterPipe(const std::string& address, std::uint64_t seed, const Limits& limits,
                       const Addressee& addressee, const security::SharedCredentials& credentials)
    : state_(std::make_shared<State>(address, seed, limits, addressee, credentials)) {}

RouterPipe::~RouterPipe() { state_->Cancel(); }

Status RouterPipe::Call(v1::ClientCall call, Duration timeout, Done done) {
  return state_->Call(std::move(call), timeout, std::move(done));
}

bool RouterPipe::Stop(Duration limit) { return state_->Stop(limit); }

const Counters& RouterPipe::counters() const { return state_->counters(); }

}  // namespace etalon::rpc
