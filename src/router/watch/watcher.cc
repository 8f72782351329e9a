#include "router/watch/watcher.h"

#include <algorithm>
#include <utility>

#include "proto/elements.h"
#include "proto/wire.h"

namespace etalon::router {
namespace {

constexpr std::size_t kMinPageBytes = std::size_t{16} << 10U;
constexpr std::size_t kMaxPageBytes = std::size_t{512} << 10U;
// A shard that has been read to its end collects changes for this long.
constexpr Duration kTailPause = std::chrono::milliseconds(10);
constexpr Duration kFirstRetry = std::chrono::milliseconds(25);
constexpr Duration kLongestRetry = std::chrono::seconds(1);
// The retries until then take longer than an election.
constexpr std::uint32_t kUnavailableAfter = 7;
// After this time without a failure, the nearest replica is tried again.
constexpr Duration kBackToNearest = std::chrono::minutes(1);
// The token grows with the shards, so above this number small responses are combined.
constexpr std::size_t kManyShards = 64;
constexpr Duration kManyShardsGap = std::chrono::milliseconds(100);

std::uint32_t CeilMillis(Duration duration) {
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

bool NeedsRescan(const Status& status) {
  return status.reason() == Reason::kCursorExpired || status.reason() == Reason::kHistoryChanged;
}

}  // namespace

Result<std::unique_ptr<Pager>> Watcher::Create(const api::v1::WatchRequest& request,
                                               std::shared_ptr<const void> slot) {
  ETALON_ASSIGN_OR_RETURN(WatchScope scope, WatchScope::Create(request));
  return std::unique_ptr<Pager>(std::make_unique<Watcher>(std::move(scope), std::move(slot)));
}

Watcher::Watcher(WatchScope scope, std::shared_ptr<const void> slot)
    : scope_(std::move(scope)),
      slot_(std::move(slot)),
      dropped_spaces_(scope_.resumed().dropped_spaces()) {}

void Watcher::Send(v1::ClientRequest request, Lane& lane,
                   std::vector<v1::ClientRequest>* requests) const {
  if (now_ - lane.failed_at >= kBackToNearest) lane.turn = 0;
  lane.request = request.id();
  request.mutable_watch()->set_delay_millis(CeilMillis(std::exchange(lane.delay, {})));
  request.mutable_watch()->set_failures(lane.turn);
  requests->push_back(std::move(request));
}

std::vector<v1::ClientRequest> Watcher::TakeRequests(SteadyTime now) {
  now_ = now;
  if (!start_by_) start_by_ = now + kStartTimeout;
  std::vector<v1::ClientRequest> requests;
  if (end()) return requests;
  if (!batch_.empty() && now < next_message_at_ && timer_ == 0) {
    timer_ = ++last_request_;
    requests.push_back(scope_.NewStep(timer_));
    requests.back().mutable_watch()->set_delay_millis(CeilMillis(next_message_at_ - now));
  }
  if (failure_ || next_topology_) return requests;
  const std::uint64_t version = scope_.topology().version();
  if (cursors_.needs_topology()) wanted_topology_ = std::max(wanted_topology_, version + 1);
  if (version < wanted_topology_ && topology_lane_.request == 0) {
    Send(scope_.NewTopologyStep(++last_request_, wanted_topology_), topology_lane_, &requests);
  }
  if (version != 0 && batch_.size() < kBatchBytes && (responded_ || !cursors_.started())) {
    RequestPages(&requests);
  }
  return requests;
}

void Watcher::RequestPages(std::vector<v1::ClientRequest>* requests) {
  // Shards whose pages were discarded go first, or faster ones could starve them.
  const bool catching_up =
      std::ranges::any_of(lanes_, [](const auto& each) { return each.second.discarded; });
  const std::size_t page_bytes = std::clamp(
      kBatchBytes / std::max<std::size_t>(cursors_.all().size(), 1), kMinPageBytes, kMaxPageBytes);
  // All waits end when a heartbeat is due.
  const Duration wait = heartbeat_at_ > now_ ? heartbeat_at_ - now_ : kHeartbeat;
  for (const auto& [shard, cursor] : cursors_.all()) {
    Lane& lane = lanes_[shard];
    if (lane.request != 0 || lane.min_topology > scope_.topology().version() ||
        (catching_up && !lane.discarded)) {
      continue;
    }
    std::optional<v1::JournalRequest> page = cursors_.TakeRequest(shard);
    if (!page) continue;
    page->set_max_bytes(static_cast<std::uint32_t>(page_bytes));
    // After a failure, the first response shows that the shard can be read again.
    if (cursors_.started() && lane.failures == 0) page->set_wait_millis(CeilMillis(wait));
    v1::ClientRequest request = scope_.NewStep(++last_request_);
    *request.mutable_watch()->mutable_request() = *std::move(page);
    pages_[request.id()] = shard;
    Send(std::move(request), lane, requests);
  }
}

void Watcher::OnResponse(SteadyTime now, v1::ClientResponse response) {
  now_ = now;
  if (response.id() == timer_) timer_ = 0;
  if (end() || failure_) return;
  Status status = FromProto(response.status());
  if (status.code() == Code::kPermissionDenied || status.code() == Code::kInvalidArgument ||
      status.reason() == Reason::kRouterIsDisabled) {
    return Abort(status);
  }
  v1::WatchStepResult& result = *response.mutable_watch();
  wanted_topology_ =
      std::max({wanted_topology_, result.topology_version(), result.response().topology_version()});
  if (response.id() == topology_lane_.request) {
    topology_lane_.request = 0;
    if (!status.ok()) return OnFailure(topology_lane_, "the topology", status);
    topology_lane_ = {};
    next_topology_ = std::move(result);
    if (batch_.empty()) AdoptTopology();
    return;
  }
  const auto page = pages_.extract(response.id());
  if (!page) return;
  const ShardUid shard = page.mapped();
  Lane& lane = lanes_.at(shard);
  lane.request = 0;
  lane.discarded = false;
  if (status.ok()) status = FromProto(result.response().status());
  if (status.ok()) return OnPage(shard, *result.mutable_response());
  const std::string what = shard ? "shard " + scope_.ShardName(shard) : "the key's shard";
  if (cursors_.StartWithout(shard)) return;
  if (!NeedsRescan(status)) return OnFailure(lane, what, status);
  Fail({status.code(), status.reason(), what + " " + status.message()});
}

void Watcher::OnPage(ShardUid shard, v1::JournalResponse& page) {
  Lane& lane = lanes_.at(shard);
  lane.failures = 0;
  // The page may have spaces and shards that are not known here yet.
  lane.min_topology = page.topology_version();
  if (lane.min_topology > scope_.topology().version()) return;
  lane.discarded = !page.entries().empty() && batch_.size() >= 2 * kBatchBytes;
  if (lane.discarded) return;
  const Status parsed = scope_.AppendEvents(&page, 2 * kBatchBytes, &batch_);
  if (!parsed.ok()) return Abort(parsed);
  if (cursors_.started() && !page.more()) lane.delay = kTailPause;
  if (const Status status = cursors_.OnResponse(shard, page); !status.ok()) return Fail(status);
  if (!cursors_.all().contains(shard)) lanes_.erase(shard);
}

void Watcher::OnFailure(Lane& lane, const std::string& what, const Status& why) {
  if (!responded_ && now_ >= *start_by_) {
    return Fail(Unavailable(Reason::kNone,
                            "the watch cannot start without " + what + ": " + why.message()));
  }
  const std::uint32_t doublings = std::min(lane.failures++, 8U);
  lane.delay = std::min(kFirstRetry * ((1U << doublings) - 1), kLongestRetry);
  lane.failed_at = now_;
  ++lane.turn;
}

// Dropped spaces precede the events of a response, so the batch must be empty.
void Watcher::AdoptTopology() {
  const Result<bool> adopted = scope_.SetTopology(*std::exchange(next_topology_, std::nullopt));
  if (!adopted.ok()) return Fail(adopted.status());
  if (!*adopted) {
    wanted_topology_ = std::max(wanted_topology_, scope_.resumed().topology_version());
    return;
  }
  if (const Status status = cursors_.OnTopology(); !status.ok()) return Fail(status);
  const auto is_obsolete = [this](ShardUid shard) {
    return !cursors_.started() || !cursors_.all().contains(shard);
  };
  std::erase_if(lanes_, [&](const auto& each) { return is_obsolete(each.first); });
  std::erase_if(pages_, [&](const auto& each) { return is_obsolete(each.second); });
  const auto& dropped = scope_.topology().dropped_spaces();
  for (; std::cmp_less(dropped_spaces_, dropped.size()); ++dropped_spaces_) {
    if (!cursors_.started() || !scope_.all_spaces()) continue;
    AddElement(&batch_, api::v1::WatchResponse::kDroppedSpacesFieldNumber,
               dropped[static_cast<int>(dropped_spaces_)].name());
  }
}

std::vector<std::string> Watcher::UnavailableShards() const {
  std::vector<std::string> names;
  for (const auto& [shard, lane] : lanes_) {
    if (lane.failures >= kUnavailableAfter) names.push_back(scope_.ShardName(shard));
  }
  return names;
}

std::optional<std::string> Watcher::TakeMessage() {
  if (end() || !cursors_.started() || scope_.topology().version() == 0) return std::nullopt;
  std::vector<std::string> unavailable = UnavailableShards();
  const bool has_events =
      !batch_.empty() && (now_ >= next_message_at_ || batch_.size() >= kBatchBytes);
  if (!has_events && now_ < heartbeat_at_ && unavailable == unavailable_) return std::nullopt;

  api::v1::WatchResponse rest;
  rest.set_resume_token(SealWatchToken(cursors_.Position()));
  unavailable_ = std::move(unavailable);
  rest.mutable_unavailable_shards()->Add(unavailable_.begin(), unavailable_.end());
  if (!scope_.consumer().empty() && now_ >= confirm_at_) {
    rest.set_confirm(true);
    confirm_at_ = now_ + kHeartbeat;
  }
  std::string message = std::exchange(batch_, {});
  rest.AppendToString(&message);
  responded_ = true;
  heartbeat_at_ = now_ + kHeartbeat;
  if (cursors_.all().size() > kManyShards) next_message_at_ = now_ + kManyShardsGap;
  if (failure_) {
    End(*failure_);
  } else if (next_topology_) {
    AdoptTopology();
  }
  return message;
}

void Watcher::Fail(const Status& why) {
  const char* const remedy = NeedsRescan(why) ? ". Start without a token, and scan again" : "";
  failure_ = Status(why.code(), why.reason(), why.message() + remedy);
  if (batch_.empty()) End(*failure_);
}

void Watcher::Abort(const Status& why) {
  End(why);
  batch_ = std::string();
}

}  // namespace etalon::router
