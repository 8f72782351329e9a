#include "storage/node/purges.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "engine/bucket/request_ids.h"
#include "engine/bucket/table_chunks.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {
namespace {

constexpr Duration kRetryPurgeAfter = std::chrono::seconds(5);
constexpr char kAwaitsNewStore[] = "the installation of a new store";

v1::PurgeResponse PurgeProgress(std::string waiting_for) {
  v1::PurgeResponse response;
  response.set_done(waiting_for.empty());
  response.set_waiting_for(std::move(waiting_for));
  return response;
}

// The files of transfers, and the directories of all generations, exports and incoming snapshots.
// Each has the name that it gets when it is complete.
Result<std::set<std::string>> ListCopiesOfRecords(Disk& disk) {
  std::set<std::string> paths;
  for (const std::string_view dir :
       {bucket::kTablesDir, std::string_view(kStoreDir), std::string_view(kIncomingDir)}) {
    const Result<std::vector<std::string>> names = disk.List(dir);
    if (!names.ok() && names.status().code() == Code::kNotFound) continue;
    ETALON_RETURN_IF_ERROR(names.status());
    for (std::string_view name : *names) {
      if (dir == kStoreDir && !name.ends_with('/')) continue;
      for (const std::string_view suffix : {"/", ".new", ".tmp"}) {
        if (name.ends_with(suffix)) name.remove_suffix(suffix.size());
      }
      paths.insert(std::string(dir) + '/' + std::string(name));
    }
  }
  return paths;
}

}  // namespace

void Purges::Handle(const v1::PurgeRequest& request, Done done) {
  const Result<Purge*> purge = Find(request);
  if (!purge.ok()) return done(purge.status());
  // Only an entry removes results, and an idle shard has none. A follower may be waiting for that.
  budget_.RemoveExpired();
  std::string waiting_for = AwaitCopies(request, **purge);
  if (waiting_for.empty() && !request.state_only()) {
    waiting_for = PurgeLogAndStore(request, **purge);
    if (waiting_for.empty()) return ListLeftovers(request.purge(), std::move(done));
  }
  done(PurgeProgress(std::move(waiting_for)));
}

Result<Purges::Purge*> Purges::Find(const v1::PurgeRequest& request) {
  if (ShardUid(request.shard()) != node_.identity.shard) {
    return FailedPrecondition(Reason::kForeignDisk, "this replica belongs to another shard");
  }
  std::erase_if(purges_, [this](const auto& purge) {
    return node_.Now() - purge.second.asked_at >= kForgetAfter ||
           purge.second.generation != node_.stores.CurrentName();
  });
  if (purges_.size() == kMaxPurges && !purges_.contains(request.purge())) {
    // Its caller has probably ended. Otherwise it starts again.
    const auto oldest = std::min_element(purges_.begin(), purges_.end(), [](auto& a, auto& b) {
      return a.second.asked_at < b.second.asked_at;
    });
    if (node_.Now() - oldest->second.asked_at < kRetryPurgeAfter) {
      return ResourceExhausted("too many purges are running on this replica. Retry later");
    }
    purges_.erase(oldest);
  }
  Purge& purge = purges_[request.purge()];
  purge.asked_at = node_.Now();
  purge.generation = node_.stores.CurrentName();
  return &purge;
}

// These copies are part of the replicated state, so no compaction would remove them.
std::string Purges::AwaitCopies(const v1::PurgeRequest& request, Purge& purge) const {
  if (node_.stores.Fresh() != nullptr) return kAwaitsNewStore;
  const bucket::StateMachine& state = replica_.State();
  if (!replica_.store_is_current() || state.applied_index().value() < request.min_index()) {
    return "its log to be applied";
  }
  std::optional<std::uint32_t> base_bucket;
  std::set<TransferId> transfers;
  bool quarantined = false;
  if (request.has_routing_value()) {
    base_bucket = static_cast<std::uint32_t>(request.routing_value() % state.bucket_count());
    if (const auto row = state.FindRow(state.BucketAt(RoutingValue(request.routing_value())))) {
      if (row->transfer != TransferId()) transfers.insert(row->transfer);
      quarantined = row->status == bucket::RowStatus::kQuarantined;
    }
  } else {
    for (const auto& [id, transfer] : state.outgoing()) transfers.insert(id);
    for (const auto& [id, transfer] : state.incoming()) transfers.insert(id);
    quarantined = state.counts().quarantined() != 0;
  }
  if (quarantined) return "the release of a quarantined bucket, which no delete has reached";

  // A later transfer copies the records without those that are deleted.
  if (!purge.transfers) purge.transfers = transfers;
  std::erase_if(*purge.transfers, [&](const TransferId& id) { return !transfers.contains(id); });
  if (!purge.transfers->empty()) {
    return "the end of " + std::to_string(purge.transfers->size()) + " of its bucket transfers";
  }

  if (!purge.results_up_to) purge.results_up_to = state.applied_index();
  // The second pass follows the first on every replica, so it has nothing left to find.
  if (request.state_only()) {
    if (!purge.journal) {
      purge.journal.emplace(
          replica_, node_.env.disk.readers(),
          base_bucket ? std::optional(RoutingValue(request.routing_value())) : std::nullopt);
    }
    if (std::string waiting_for = purge.journal->Poll(); !waiting_for.empty()) return waiting_for;
  }
  const std::optional<LogTime> end =
      state.requests().EndOfResults(*purge.results_up_to, base_bucket);
  if (!end) return "";
  const std::uint64_t millis = end->value() - std::min(*end, state.log_time()).value();
  return "the results of retryable calls to expire, in at most " +
         std::to_string(millis / 1000 + 1) + " s";
}

std::string Purges::PurgeLogAndStore(const v1::PurgeRequest& request, Purge& purge) {
  if (!purge.segment) {
    purge.segment = node_.log.NewestSegment();
    if (request.has_routing_value()) {
      const std::string prefix = store::PlacePrefix(
          store::PlaceOf(RoutingValue(request.routing_value()), replica_.State().bucket_count()));
      // The metadata has held results, and the keys that transfers had to forward.
      purge.ranges = {{"", store::DataRange().begin}, {prefix, store::DataPrefixEnd(prefix)}};
    } else {
      purge.ranges = {store::KeyRange()};
    }
  }
  PurgeNextRange(purge);
  std::string log_waits_for = trimmer_.Remove(*purge.segment);
  if (purge.ranges.empty()) return log_waits_for;
  const store::Store& store = *node_.stores.Current();
  if (!store.Damage().ok()) return "the repair of its damaged store";
  if (purge.store_busy) return store.PurgeActivity();
  return "its store to work again: " + purge.store_failure.message();
}

void Purges::PurgeNextRange(Purge& purge) {
  if (purge.ranges.empty() || purge.store_busy || node_.Now() < purge.retry_at) return;
  store::Store& store = *node_.stores.Current();
  // A compaction would fail at the damaged block.
  if (!store.Damage().ok()) return;
  purge.store_busy = true;
  const store::KeyRange& range = purge.ranges.back();
  store.Purge(range.begin, range.end, purge.tasks.Bind([this, &purge](const Status& status) {
    purge.store_busy = false;
    purge.store_failure = status;
    if (status.ok()) {
      purge.ranges.pop_back();
      return PurgeNextRange(purge);
    }
    purge.retry_at = node_.Now() + kRetryPurgeAfter;
  }));
}

void Purges::ListLeftovers(std::uint64_t id, Done done) {
  if (listings_ == kMaxPurges) return done(PurgeProgress("the disk"));
  ++listings_;
  auto paths = std::make_shared<Result<std::set<std::string>>>(std::set<std::string>());
  node_.env.disk.readers().Run(
      ReadPriority::kForeground,
      [&disk = node_.env.disk, paths] { *paths = ListCopiesOfRecords(disk); },
      tasks_.Bind(
          [this, id, paths, same = purges_.at(id).tasks.token(), done = std::move(done)]() mutable {
            --listings_;
            if (!paths->ok()) return done(paths->status());
            if (same.canceled()) return done(PurgeProgress(kAwaitsNewStore));
            done(PurgeProgress(AwaitLeftovers(purges_.at(id), **paths)));
          }));
}

// What is made after the store's purge comes from clean files. A snapshot is the exception, because
// its sender may not have finished.
std::string Purges::AwaitLeftovers(Purge& purge, const std::set<std::string>& paths) const {
  if (!purge.leftovers) {
    purge.leftovers = paths;
    purge.leftovers->erase(node_.stores.PathOf(purge.generation));
  }
  if (node_.stores.Fresh() != nullptr || node_.stores.CurrentName() != purge.generation) {
    return kAwaitsNewStore;
  }
  const std::string exports = node_.stores.PathOf(store::StoreSet::kExportPrefix);
  for (const std::string& path : paths) {
    const bool generation = path.starts_with(kStoreDir) && !path.starts_with(exports) &&
                            path != node_.stores.PathOf(purge.generation);
    if (generation || path.starts_with(kIncomingDir)) return "the removal of " + path;
    if (!purge.leftovers->contains(path)) continue;
    return path.starts_with(exports) ? "a member to finish copying the snapshot in " + path
                                     : "the removal of " + path;
  }
  return "";
}

}  // namespace etalon::storage
