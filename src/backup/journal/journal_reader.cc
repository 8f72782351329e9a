#include "backup/journal/journal_reader.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "backup/retrier.h"
#include "etalon/api/v1/store.pb.h"

namespace etalon::backup {
namespace {

constexpr std::uint32_t kJournalPageBytes = 1U << 20U;

Result<bool> SetScopeTopology(const v1::Topology& topology, router::WatchScope& scope) {
  v1::WatchStepResult step;
  *step.mutable_topology() = topology;
  return scope.SetTopology(std::move(step));
}

// Asks the leaders that the cut still needs. It fails if one of them has not responded.
Status AdvanceCut(JournalReplicas& replicas, router::ShardCursors& cursors, std::uint64_t version) {
  std::vector<v1::JournalRequest> requests;
  for (const auto& [shard, cursor] : cursors.all()) {
    if (auto request = cursors.TakeRequest(shard)) requests.push_back(*std::move(request));
  }
  Status stale = Unavailable(Reason::kStaleTopology, "the topology has changed");
  Status failure = requests.empty() ? stale : OkStatus();
  const std::vector<Result<v1::JournalResponse>> responses = replicas.Send(requests);
  // Failures come last, because another shard's arrival shows that a new shard is needed.
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (!responses[i].ok()) continue;
    if (responses[i]->topology_version() > version) return stale;
    ETALON_RETURN_IF_ERROR(
        cursors.OnResponse(ShardUid(requests[i].cursor().shard()), *responses[i]));
  }
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (responses[i].ok()) continue;
    // A shard that is being added may have writes as soon as it is initialized.
    const bool blank = responses[i].status().reason() == Reason::kUnformed &&
                       cursors.StartWithout(ShardUid(requests[i].cursor().shard()));
    if (!blank) failure = responses[i].status();
  }
  return failure;
}

}  // namespace

Result<v1::WatchPosition> TakeCut(Storages& storages, ShardFinder& finder, Runtime& runtime,
                                  Duration patience) {
  JournalReplicas replicas(storages, finder, runtime);
  ETALON_ASSIGN_OR_RETURN(router::WatchScope scope, router::WatchScope::Create({}));
  router::ShardCursors cursors(scope);
  for (Retrier retrier(runtime, patience); !cursors.started();) {
    if (const auto topology = finder.topology(); topology->version() > scope.topology().version()) {
      ETALON_RETURN_IF_ERROR(SetScopeTopology(*topology, scope).status());
      ETALON_RETURN_IF_ERROR(cursors.OnTopology());
    }
    const Status status = AdvanceCut(replicas, cursors, scope.topology().version());
    if (status.ok()) continue;
    ETALON_RETURN_IF_ERROR(retrier.Pause(status));
    (void)finder.AskSeeds();
  }
  return cursors.Position();
}

Result<std::unique_ptr<JournalReader>> JournalReader::Resume(JournalReplicas& replicas,
                                                             ShardFinder& finder,
                                                             const v1::WatchPosition& position) {
  api::v1::WatchRequest request;
  request.set_resume_token(router::SealWatchToken(position));
  ETALON_ASSIGN_OR_RETURN(router::WatchScope scope, router::WatchScope::Create(request));
  return std::make_unique<JournalReader>(replicas, finder, std::move(scope));
}

JournalReader::JournalReader(JournalReplicas& replicas, ShardFinder& finder,
                             router::WatchScope scope)
    : replicas_(replicas), finder_(finder), scope_(std::move(scope)) {}

Status JournalReader::FollowTopology(const Sink& sink) {
  const ShardFinder::TopologyPtr newest = finder_.topology();
  if (newest == topology_) return OkStatus();
  const v1::WatchPosition before = cursors_.Position();
  ETALON_ASSIGN_OR_RETURN(const bool adopted, SetScopeTopology(*newest, scope_));
  if (!adopted) {
    return Unavailable(Reason::kStaleTopology,
                       "the storages have an older topology than the archive");
  }
  if (Status status = cursors_.OnTopology(); !status.ok()) {
    last_position_ = before;
    return status;
  }
  topology_ = newest;
  std::erase_if(failures_, [this](const auto& each) { return scope_.IsRemoved(each.first); });
  return PassOnArrivals(sink);
}

std::vector<ShardUid> JournalReader::DueShards(
    const std::map<ShardUid, std::uint64_t>* goals) const {
  std::set<ShardUid> sources;
  for (const auto& [shard, cursor] : cursors_.all()) {
    if (cursor.arrival) sources.emplace(cursor.arrival->marker().peer().shard());
  }
  std::vector<ShardUid> due;
  for (const auto& [shard, cursor] : cursors_.all()) {
    if (cursor.finished || cursor.arrival || replicas_.IsBackingOff(shard)) continue;
    const bool wanted =
        goals == nullptr || sources.contains(shard) ||
        (goals->contains(shard) && cursor.position.history().last_index() < goals->at(shard));
    if (wanted) due.push_back(shard);
  }
  return due;
}

Result<bool> JournalReader::Read(const Sink& sink, const std::map<ShardUid, std::uint64_t>* goals) {
  ETALON_RETURN_IF_ERROR(FollowTopology(sink));
  const std::vector<ShardUid> due = DueShards(goals);
  bool more = false;
  for (std::size_t first = 0; first < due.size(); first += JournalReplicas::kConcurrency) {
    std::vector<v1::JournalRequest> requests;
    for (std::size_t i = first; i < std::min(due.size(), first + JournalReplicas::kConcurrency);
         ++i) {
      requests.push_back(cursors_.TakeRequest(due[i]).value());
      requests.back().set_max_bytes(kJournalPageBytes);
    }
    std::vector<Result<v1::JournalResponse>> pages = replicas_.Send(requests);
    for (std::size_t i = 0; i < pages.size(); ++i) {
      ETALON_ASSIGN_OR_RETURN(const bool has_more, OnPage(due[first + i], pages[i], sink));
      more = more || has_more;
    }
  }
  return more || finder_.topology() != topology_;
}

Result<bool> JournalReader::OnPage(ShardUid shard, Result<v1::JournalResponse>& page,
                                   const Sink& sink) {
  if (EndsReading(page.status())) return page.status();
  if (!page.ok()) {
    failures_[shard] = page.status();
    return false;
  }
  failures_.erase(shard);
  // The page may have spaces and shards that are not known here yet.
  if (page->topology_version() > topology_->version()) return false;
  ETALON_RETURN_IF_ERROR(sink(shard, *page));
  ETALON_RETURN_IF_ERROR(cursors_.OnResponse(shard, *page));
  if (page->has_marker()) arrivals_[shard] = page->marker().SerializeAsString();
  const std::size_t waiting = arrivals_.size();
  ETALON_RETURN_IF_ERROR(PassOnArrivals(sink));
  return page->more() || arrivals_.size() < waiting;
}

Status JournalReader::PassOnArrivals(const Sink& sink) {
  for (auto it = arrivals_.begin(); it != arrivals_.end();) {
    if (cursors_.all().at(it->first).arrival) {
      ++it;
      continue;
    }
    v1::JournalResponse page;
    page.add_entries(std::move(it->second));
    ETALON_RETURN_IF_ERROR(sink(it->first, page));
    it = arrivals_.erase(it);
  }
  return OkStatus();
}

}  // namespace etalon::backup
