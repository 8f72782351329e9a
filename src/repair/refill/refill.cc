#include "repair/refill/refill.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "backup/archive/find_state.h"
#include "backup/export/backup_reader.h"
#include "backup/format/compatibility.h"
#include "backup/repository/damage.h"
#include "backup/repository/damage_check.h"
#include "backup/repository/dates.h"
#include "backup/repository/storage_clock.h"
#include "backup/restore/restore_space.h"
#include "backup/restore/space_map.h"
#include "backup/retrier.h"
#include "proto/format.h"
#include "proto/wire.h"
#include "repair/fence.h"
#include "repair/plan.h"
#include "repair/refill/bucket_loader.h"

namespace etalon::repair {
namespace {

struct Losses {
  Survey survey;
  std::vector<std::uint32_t> ownerless;  // At the survey's level.
  std::vector<Assignment> assignments;
};

Result<Losses> FindLosses(Cluster& cluster) {
  Losses losses;
  ETALON_ASSIGN_OR_RETURN(losses.survey, TakeSurvey(cluster));
  const Survey& survey = losses.survey;
  ETALON_RETURN_IF_ERROR(survey.missing);
  if (!survey.same_shards) return Unavailable(Reason::kNone, "the set of shards keeps changing");
  for (const auto& [shard, info] : survey.leaders) {
    if (info.topology_version() < survey.topology.version())
      return Unavailable(Reason::kNone, survey.NameOf(shard) + " lacks the current topology");
  }
  // With no copy selected, the plan has only creations.
  RepairPlan plan = PlanRepair(survey, {.create_empty = true}, std::set<BucketId>());
  if (plan.ownerless.empty()) ETALON_RETURN_IF_ERROR(plan.unsettled);
  if (!plan.ownerless.empty() && plan.steps.empty())
    return Unavailable(Reason::kNone, "no shard can take the lost buckets");
  losses.ownerless = std::move(plan.ownerless);
  for (const Step& step : plan.steps) {
    for (const BucketId bucket : step.buckets) {
      losses.assignments.push_back(
          {step.shard, bucket, backup::PlacesOf(bucket, survey.topology.bucket_count())});
    }
  }
  return losses;
}

backup::PlaceSet AssignedPlaces(const Losses& losses) {
  backup::PlaceSet places;
  for (const Assignment& one : losses.assignments) places.Add(one.places);
  return places;
}

Status CheckRefillFormat(const Survey& survey) {
  for (const auto& [shard, info] : survey.leaders) {
    if (info.state_version() >= kRefillFormat) continue;
    return FailedPrecondition(Reason::kFormatTooOld,
                              "a refill needs data format 6, but " + survey.NameOf(shard) +
                                  " is in format " +
                                  std::to_string(StatedFormat(info.state_version())) +
                                  ". Create the buckets empty, then export their records from the "
                                  "backup and import them");
  }
  return OkStatus();
}

bool IsOwnBackup(const backup::Manifest& manifest, const Survey& survey) {
  return manifest.collection.value() == survey.topology.collection() &&
         manifest.deployment == survey.leaders.begin()->second.deployment();
}

// The result has a readable manifest.
Result<backup::ListedBackup> ChooseBackup(backup::ObjectStore& store, backup::Runtime& runtime,
                                          backup::Selector selector, const Losses& losses) {
  const Survey& survey = losses.survey;
  const v1::Topology& topology = survey.topology;
  const bool named = !selector.backup.empty();
  if (!named && selector.source.empty()) selector.source = ToHex(topology.collection());
  ETALON_ASSIGN_OR_RETURN(backup::ListedBackup found, backup::FindState(store, runtime, selector));
  ETALON_RETURN_IF_ERROR(backup::WithOtherBackups(
      found.manifest.status(), store, runtime.UnixMillis(), found, AssignedPlaces(losses)));
  const backup::Manifest& manifest = *found.manifest;
  if (!named && !IsOwnBackup(manifest, survey)) {
    return FailedPrecondition(Reason::kNone, "the backup " + manifest.id +
                                                 " is of another collection, or of a copy of this "
                                                 "one. To use it, name it with --backup");
  }
  ETALON_RETURN_IF_ERROR(backup::CheckDataFormat(manifest));
  ETALON_RETURN_IF_ERROR(backup::CheckSameRouting(manifest, topology));
  ETALON_RETURN_IF_ERROR(backup::CheckSameTtl(manifest, topology));
  for (const v1::Space& space : backup::SpacesToLoad(manifest, topology)) {
    const auto same = [&space](const v1::Space& ours) { return ours.name() == space.name(); };
    if (std::any_of(topology.spaces().begin(), topology.spaces().end(), same)) continue;
    return FailedPrecondition(Reason::kUnknownSpace,
                              "the backup " + manifest.id + " has the space " + space.name() +
                                  ". Add it to spec.spaces" +
                                  (space.has_default_ttl_millis() ? ", with `ttl`" : ""));
  }
  return found;
}

std::string DescribeDamage(const backup::KnownDamage& damage) {
  const std::string ranges = backup::FormatRanges({damage.buckets.begin(), damage.buckets.end()});
  return std::string("is damaged in ") + (damage.buckets.size() == 1 ? "bucket " : "buckets ") +
         ranges;
}

Status AskToConfirmRefill(const Losses& losses, const backup::ListedBackup& chosen,
                          const backup::KnownDamage& damage) {
  backup::Gaps lost{.level = losses.survey.level};
  for (const Assignment& one : losses.assignments) {
    for (const std::uint32_t part : losses.survey.PartsOf(one.bucket)) lost.missing.push_back(part);
  }
  std::ranges::sort(lost.missing);
  std::string health;
  if (!damage.first.ok()) {
    health = ". That backup " + DescribeDamage(damage) + ", whose damaged files would be left out";
  } else if (damage.marked_elsewhere) {
    health = ". That backup is marked as damaged, but only in other buckets";
  }
  if (const backup::Gaps gaps = backup::GapsWithin(*chosen.manifest, AssignedPlaces(losses));
      gaps.from_damage()) {
    health += ". That backup is a salvage: " + backup::DescribeGaps(gaps);
  }
  const std::vector<v1::Space> loaded =
      backup::SpacesToLoad(*chosen.manifest, losses.survey.topology);
  for (const v1::Space& space : chosen.manifest->spaces) {
    if (std::ranges::count(loaded, space.name(), &v1::Space::name) != 0) continue;
    health += ". Its space " + space.name() + " was dropped here, and would be left out";
  }
  const auto& replay = chosen.manifest->replay;
  const std::string changes =
      replay ? ", with the archived changes up to " + replay->description : "";
  return FailedPrecondition(
      Reason::kNone,
      backup::DescribeGaps(lost) + " and would get the records of the backup " +
          backup::NameWithDate(chosen) + changes + health +
          ". Later writes to them are lost. To proceed, repeat with --yes-lose-data");
}

// Surveys, fences, surveys again and loads, until no bucket is left that the backup has.
class Refiller {
 public:
  Refiller(Cluster& cluster, backup::ObjectStore& store, backup::Runtime& runtime,
           const RefillOptions& options)
      : cluster_(cluster),
        store_(store),
        runtime_(runtime),
        options_(options),
        retrier_(runtime_, options.patience) {}

  Result<Refilled> Run() {
    for (;;) {
      const Result<bool> finished = Round();
      if (finished.ok() && *finished) return result_;
      if (finished.ok()) continue;
      if (result_.buckets == 0) return finished.status();
      return finished.status().Annotate("stopped with " + std::to_string(result_.buckets) +
                                        " buckets refilled");
    }
  }

 private:
  // Returns true if there was nothing to do.
  Result<bool> Round() {
    ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    const std::int64_t requested_millis = runtime_.UnixMillis();
    ETALON_ASSIGN_OR_RETURN(Losses losses, AwaitLosses());
    const Survey& survey = losses.survey;
    if (fence_.IsOvertaken(survey)) {
      return FailedPrecondition(
          Reason::kNone, "another refill, or a command that creates buckets empty, has taken over");
    }
    result_.gaps.level = survey.level;
    result_.gaps.missing = losses.ownerless;
    if (losses.ownerless.empty()) return true;
    ETALON_RETURN_IF_ERROR(CheckRefillFormat(survey));
    const bool first_round = !chosen_;
    if (first_round) {
      std::vector<v1::InfoResponse> leaders;
      leaders.reserve(survey.leaders.size());
      for (const auto& [shard, info] : survey.leaders) leaders.push_back(info);
      runtime_.Compare(leaders, requested_millis);
      ETALON_ASSIGN_OR_RETURN(chosen_, ChooseBackup(store_, runtime_, options_.selector, losses));
      result_.backup = chosen_->id;
      result_.replay = manifest().replay;
      reader_.emplace(store_, runtime_, manifest());
    }
    ETALON_RETURN_IF_ERROR(ExcludeMissing(&losses));
    if (losses.assignments.empty()) return true;
    if (first_round) {
      const Status checked = WithOtherBackups(CheckBeforeLoad(losses), losses);
      // Scripts know a preview by its exit code, whatever it finds in the files.
      if (checked.code() == Code::kDataLoss && !options_.lose_data) {
        return FailedPrecondition(Reason::kNone, checked.message());
      }
      ETALON_RETURN_IF_ERROR(checked);
      // The check may have taken long, so the survey is repeated.
      retrier_.Reset();
      return false;
    }

    // A run is loaded only once, so that no two different steps have the same number.
    if (fence_.run() != loaded_run_ && fence_.Holds(survey)) {
      loaded_run_ = fence_.run();
      ETALON_RETURN_IF_ERROR(AwaitExpiry(losses));
      ETALON_RETURN_IF_ERROR(WithOtherBackups(Load(losses), losses));
    } else if (const Status raised = fence_.Raise(cluster_, survey); !raised.ok()) {
      ETALON_RETURN_IF_ERROR(retrier_.Pause(raised));
    }
    return false;
  }

  const backup::Manifest& manifest() const { return *chosen_->manifest; }

  Result<Losses> AwaitLosses() {
    for (;;) {
      Result<Losses> losses = FindLosses(cluster_);
      if (losses.ok() || IsLostShard(losses.status())) return losses;
      ETALON_RETURN_IF_ERROR(retrier_.Pause(losses.status()));
    }
  }

  // A bucket that is served cannot be refilled again, so a later stop would mix two backups.
  Status CheckBeforeLoad(const Losses& losses) {
    ETALON_ASSIGN_OR_RETURN(
        const backup::KnownDamage damage,
        reader_->FindDamage(AssignedPlaces(losses), backup::DamageSearch::kMarksAndSizes));
    if (!damage.first.ok() && !options_.skip_damaged) {
      return backup::WithDamageAdvice(damage.first)
          .Annotate("nothing was loaded, because the backup " + chosen_->id + " " +
                    DescribeDamage(damage));
    }
    // This one replay serves all later reads, which need these places or a part of them.
    ETALON_RETURN_IF_ERROR(reader_->LoadChanges(AssignedPlaces(losses)));
    ETALON_RETURN_IF_ERROR(CheckFits(losses, /*estimated=*/!damage.first.ok()));
    if (!options_.lose_data) return AskToConfirmRefill(losses, *chosen_, damage);
    if (options_.skip_damaged) return OkStatus();
    const auto discard = [](const std::string& /*payload*/) { return OkStatus(); };
    return reader_->Read(AssignedPlaces(losses), /*skip_damaged=*/false, discard)
        .status()
        .Annotate("nothing was loaded from the backup " + chosen_->id);
  }

  // With damaged files, the sizes are too high.
  Status CheckFits(const Losses& losses, bool estimated) {
    std::map<ShardUid, backup::PlaceSet> places;
    for (const Assignment& one : losses.assignments) places[one.shard].Add(one.places);
    for (const auto& [shard, assigned] : places) {
      ETALON_ASSIGN_OR_RETURN(const backup::SizeBounds size, reader_->SizeOf(assigned));
      const auto shortage = backup::FindShortage(losses.survey.leaders.at(shard), size);
      if (!shortage) continue;
      if (shortage->certain && !estimated) {
        return FailedPrecondition(Reason::kDiskFull,
                                  "nothing was loaded, because the backup does not fit: " +
                                      shortage->text + ". Grow the volumes, or add shards");
      }
      runtime_.OnWarning(
          ResourceExhausted("the backup may not fit: " + shortage->text, Reason::kDiskFull));
    }
    return OkStatus();
  }

  Status WithOtherBackups(const Status& failure, const Losses& losses) {
    return backup::WithOtherBackups(failure, store_, runtime_.UnixMillis(), *chosen_,
                                    AssignedPlaces(losses));
  }

  // Another backup may have the buckets that this one lacks, so they are not created empty.
  Status ExcludeMissing(Losses* losses) {
    const backup::Gaps gaps = backup::GapsWithin(manifest(), AssignedPlaces(*losses));
    if (gaps.partial() && !options_.allow_partial) {
      return FailedPrecondition(Reason::kNone,
                                "the backup " + manifest().id +
                                    " is partial: " + backup::DescribeGaps(gaps) +
                                    ". To refill the buckets that it has, use --allow-partial");
    }
    result_.gaps.uncompared_shards = gaps.uncompared_shards;
    backup::PlaceSet missing;
    for (const std::uint32_t number : gaps.missing) missing.Add(PlacesInBackup(number));
    result_.gaps.outdated = gaps.outdated;
    if (!options_.skip_damaged) {
      for (const std::uint32_t number : gaps.incomplete) missing.Add(PlacesInBackup(number));
    }
    std::erase_if(losses->assignments,
                  [&missing](const Assignment& one) { return missing.Overlaps(one.places); });
    return OkStatus();
  }

  backup::PlaceRange PlacesInBackup(std::uint32_t number) const {
    return backup::PlacesOf(BucketId{manifest().gaps.level, number}, manifest().bucket_count);
  }

  std::int64_t PlausibleExpiryMillis() const {
    std::int64_t newest = manifest().finished_millis;
    if (const auto& replay = manifest().replay) {
      for (const auto& [shard, millis] : replay->reached_millis) newest = std::max(newest, millis);
    }
    return std::min(static_cast<std::int64_t>((manifest().latest_expiry_micros + 999) / 1000),
                    std::min(runtime_.UnixMillis(), newest) + backup::kLongestExpiryMillis);
  }

  // The expiry floor applies to a whole shard. Once it has passed, it rejects no other write.
  Status AwaitExpiry(const Losses& losses) {
    const bool shared = std::ranges::any_of(losses.assignments, [&losses](const Assignment& one) {
      const v1::BucketCounts& counts = losses.survey.leaders.at(one.shard).buckets();
      return counts.active() + counts.pinned() > 0;
    });
    const std::int64_t millis = PlausibleExpiryMillis() - runtime_.UnixMillis();
    if (!shared || millis <= 0) return OkStatus();
    runtime_.OnRetry(
        Unavailable(Reason::kNone, "waiting " + std::to_string((millis + 999) / 1000) +
                                       " s until the request IDs of the backup have expired"),
        /*limit=*/"");
    runtime_.Sleep(std::chrono::milliseconds(millis));
    retrier_.Reset();
    return runtime_.Interrupted();
  }

  // It also succeeds if a shard has aborted the run, which the next round then replaces.
  Status Load(const Losses& losses) {
    const Survey& survey = losses.survey;
    ETALON_ASSIGN_OR_RETURN(const auto spaces,
                            backup::SpaceMap::Create(manifest(), survey.topology));
    // The wrong clock of another collection must not advance the time of this one.
    const std::uint64_t floor =
        IsOwnBackup(manifest(), survey)
            ? manifest().latest_expiry_micros
            : static_cast<std::uint64_t>(std::max<std::int64_t>(PlausibleExpiryMillis(), 0)) * 1000;
    BucketLoader loader(
        losses.assignments, options_.step_bytes,
        [&](ShardUid shard, v1::RefillStep step, std::uint64_t records) {
          step.set_run(fence_.run());
          step.set_epoch(survey.NextGeneration());
          step.set_latest_expiry_micros(floor);
          if (manifest().fence.era() != 0) *step.mutable_fence() = manifest().fence;
          return Send(shard, std::move(step), records).Annotate(survey.NameOf(shard));
        });
    Status loaded;
    const auto sink = [&](std::string payload) -> Status {
      ETALON_ASSIGN_OR_RETURN(const std::string records, spaces.Translate(std::move(payload)));
      if (loaded.ok()) loaded = loader.Add(records);
      // Only a finished read names the damage in the buckets that are served already.
      return options_.skip_damaged && loaded.code() == Code::kAborted ? OkStatus() : loaded;
    };
    const auto gaps = reader_->Read(AssignedPlaces(losses), options_.skip_damaged, sink);
    if (gaps.ok()) {
      result_.gaps.damaged.insert(gaps->damaged.begin(), gaps->damaged.end());
      for (const std::uint32_t number : gaps->incomplete)
        result_.gaps.damaged.insert(PlacesInBackup(number).first_bucket());
      if (loaded.ok()) loaded = loader.Finish();
    } else {
      loaded = gaps.status();
    }
    return loaded.code() == Code::kAborted ? retrier_.Pause(loaded) : loaded;
  }

  Status Send(ShardUid shard, v1::RefillStep step, std::uint64_t records) {
    const auto buckets = static_cast<std::uint64_t>(step.complete_size());
    v1::AdminRequest request;
    request.mutable_restore()->set_shard(shard.value());
    *request.mutable_restore()->mutable_refill() = std::move(step);
    for (;;) {
      ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
      Status status = FromProto(cluster_.CallLeader(shard, request).status());
      if (status.ok()) break;
      if (status.code() == Code::kAborted) return status;
      ETALON_RETURN_IF_ERROR(retrier_.Pause(status));
      if (status.code() == Code::kResourceExhausted) continue;
      // This also makes the cluster find the current leader.
      const Result<Survey> shards = TakeSurvey(cluster_, std::set<std::uint32_t>());
      if (shards.ok() && shards->IsRemoved(shard))
        return Aborted(Reason::kShardRetired, "it has been removed");
    }
    retrier_.Reset();
    result_.buckets += buckets;
    result_.records += records;
    return OkStatus();
  }

  Cluster& cluster_;
  backup::ObjectStore& store_;
  backup::StorageClock runtime_;
  const RefillOptions& options_;
  backup::Retrier retrier_;
  RefillFence fence_;
  std::uint64_t loaded_run_ = 0;
  std::optional<backup::ListedBackup> chosen_;  // Set together with `reader_`.
  std::optional<backup::BackupReader> reader_;
  Refilled result_;
};

}  // namespace

Result<Refilled> Refill(Cluster& cluster, backup::ObjectStore& store, backup::Runtime& runtime,
                        const RefillOptions& options) {
  return Refiller(cluster, store, runtime, options).Run();
}

}  // namespace etalon::repair
