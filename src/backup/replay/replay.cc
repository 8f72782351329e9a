#include "backup/replay/replay.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <numeric>
#include <optional>

#include "backup/format/archive_files.h"
#include "backup/format/replay_plan.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/expiring_value.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

constexpr std::size_t kMergedPayloadBytes = 1U << 20U;
constexpr std::size_t kMaxRecordFramingBytes = 16;  // In a ChunkPayload.

// Turns journaled changes into changes of store keys, as Calls::Mutate has applied them.
class ChangeApplier {
 public:
  ChangeApplier(const Manifest& manifest, const PlaceSet& places, Overlay& overlay)
      : manifest_(manifest), places_(places), overlay_(overlay) {
    for (const v1::Space& space : manifest.spaces) {
      has_ttl_[space.number()] = space.has_default_ttl_millis();
    }
  }

  Status Apply(const v1::JournalEvent& event) {
    for (const v1::JournalChange& change : event.changes()) {
      if (change.owner() >= static_cast<std::uint32_t>(event.owners_size()) ||
          change.space() >= store::kRequestSpace.value()) {
        return Invalid();
      }
      ETALON_RETURN_IF_ERROR(Apply(event.owners(static_cast<int>(change.owner())), change));
    }
    return OkStatus();
  }

 private:
  static Status Invalid() { return DataLoss("an archived change is invalid"); }

  Status Apply(const v1::JournalOwner& owner, const v1::JournalChange& change) {
    const RoutingValue value(owner.routing_value());
    const SpaceId space(static_cast<std::uint16_t>(change.space()));
    if (!places_.Covers(PlacesOf(value, manifest_.bucket_count)) ||
        manifest_.replay->dropped_spaces.contains(space)) {
      return OkStatus();
    }
    std::optional<std::string_view> sharding_key;
    if (owner.has_sharding_key()) sharding_key = owner.sharding_key();
    const auto key_of = [&](SpaceId in, std::string_view key) {
      return store::DataKey(value, manifest_.bucket_count, in, key, sharding_key);
    };
    if (change.kind() == v1::JournalChange::DELETE_RANGE && space == store::kNoSpace) {
      return overlay_.DeleteRange(key_of(SpaceId(1), ""), key_of(store::kRequestSpace, ""));
    }
    const auto has_ttl = has_ttl_.find(change.space());
    if (has_ttl == has_ttl_.end()) return UnknownSpace(change.space());
    if (change.removes_keyless()) {
      ETALON_RETURN_IF_ERROR(
          overlay_.Delete(store::DataKey(value, manifest_.bucket_count, space, change.key())));
    }
    const std::string key = key_of(space, change.key());
    switch (change.kind()) {
      case v1::JournalChange::PUT:
        // An expired put is kept, because it hides the value that it has replaced.
        if (!has_ttl->second) return overlay_.Put(key, change.value());
        return overlay_.Put(
            key, store::EncodeExpiringValue({change.value(), change.expires_at_millis()}));
      case v1::JournalChange::DELETE:
      case v1::JournalChange::EXPIRED:
        return overlay_.Delete(key);
      case v1::JournalChange::DELETE_RANGE: {
        const SpaceId next(static_cast<std::uint16_t>(space.value() + 1));
        return overlay_.DeleteRange(key,
                                    key_of(change.value().empty() ? next : space, change.value()));
      }
      default:
        return FailedPrecondition(Reason::kNewerFormat,
                                  "an archived change is of an unknown kind. Use a newer version");
    }
  }

  static Status UnknownSpace(std::uint32_t number) {
    return FailedPrecondition(Reason::kUnknownSpace,
                              "the archive has changes in the space number " +
                                  std::to_string(number) +
                                  ", which none of its seals describes. Choose a time before that "
                                  "space was created, or after the next backup");
  }

  const Manifest& manifest_;
  const PlaceSet& places_;
  Overlay& overlay_;
  std::map<std::uint32_t, bool> has_ttl_;  // By the number of the space.
};

// Walks the base and the overlay in key order.
class BaseMerger {
 public:
  BaseMerger(const Manifest& manifest, const PlaceSet& places, RunCursor& changes,
             const Replay::Sink& sink)
      : manifest_(manifest), places_(places), changes_(changes), sink_(sink) {}

  Status Run(const Replay::Source& base) {
    ETALON_ASSIGN_OR_RETURN(next_, changes_.Next());
    ETALON_RETURN_IF_ERROR(base([this](const std::string& payload) { return AddBase(payload); }));
    while (next_ != nullptr) ETALON_RETURN_IF_ERROR(TakeChange());
    return payload_.empty() ? OkStatus() : sink_(std::move(payload_));
  }

 private:
  Status AddBase(std::string_view payload) {
    const auto records = bucket::ParseChunkRecords(payload);
    if (!records) return DataLoss("a backup file has invalid records");
    for (const bucket::ChunkRecord& record : *records) {
      while (next_ != nullptr && next_->key < record.key) ETALON_RETURN_IF_ERROR(TakeChange());
      const bool replaced = next_ != nullptr && next_->key == record.key
                                ? next_->action != RunEntry::Action::kKeep
                                : deleting_;
      if (replaced ||
          store::IsInSpaces(record.key, manifest_.bucket_count, manifest_.replay->dropped_spaces)) {
        continue;
      }
      ETALON_RETURN_IF_ERROR(Emit(record.key, record.value));
    }
    return OkStatus();
  }

  Status TakeChange() {
    if (next_->action == RunEntry::Action::kPut && places_.Covers(PlacesOfKey(next_->key))) {
      ETALON_RETURN_IF_ERROR(Emit(next_->key, next_->value));
    }
    deleting_ = next_->deletes_following;
    ETALON_ASSIGN_OR_RETURN(next_, changes_.Next());
    return OkStatus();
  }

  Status Emit(std::string_view key, std::string_view value) {
    const std::size_t bytes = key.size() + value.size() + kMaxRecordFramingBytes;
    if (!payload_.empty() && payload_.size() + bytes > kMergedPayloadBytes) {
      ETALON_RETURN_IF_ERROR(sink_(std::exchange(payload_, {})));
      payload_.reserve(kMergedPayloadBytes);
    }
    bucket::AppendChunkRecord({key, value}, &payload_);
    return OkStatus();
  }

  const Manifest& manifest_;
  const PlaceSet& places_;
  RunCursor& changes_;
  const Replay::Sink& sink_;
  const RunEntry* next_ = nullptr;
  bool deleting_ = false;  // Whether the base's records just before `next_` are deleted.
  std::string payload_;
};

Status WithEarlierTimes(const Status& failure) {
  if (failure.code() != Code::kDataLoss) return failure;
  return DataLoss(failure.message() +
                  ". Its changes cannot be skipped, but earlier times still work. Run `etalonctl "
                  "backup verify`, after which `etalonctl backup list` shows the windows");
}

}  // namespace

Result<std::unique_ptr<Replay>> Replay::Load(ObjectStore& store, Runtime& runtime,
                                             const Manifest& manifest, const PlaceSet& places,
                                             const std::function<Status()>& keep_alive,
                                             const OverlayLimits& limits) {
  const ReplayPlan& plan = *manifest.replay;
  std::unique_ptr<Replay> replay(new Replay(manifest, places, keep_alive, limits));
  ChangeApplier applier(manifest, places, replay->overlay_);
  Progress progress;
  const EntryVisitor apply = [&](ShardUid shard, const v1::JournalEntry& entry) {
    if (!plan.Includes(shard, entry.history().last_index())) return OkStatus();
    for (const v1::JournalEvent& event : entry.events()) {
      ETALON_RETURN_IF_ERROR(applier.Apply(event));
      progress.records += static_cast<std::uint64_t>(event.changes_size());
    }
    return OkStatus();
  };
  std::uint64_t total_bytes = 0;
  for (const SegmentFile& file : plan.segments) total_bytes += file.info.bytes();
  const auto report = [&](const SegmentFile& file) {
    progress.bytes += file.info.bytes();
    progress.fraction = static_cast<double>(progress.bytes) /
                        static_cast<double>(std::max<std::uint64_t>(total_bytes, 1));
    runtime.OnProgress(progress);
    return keep_alive();
  };
  ETALON_RETURN_IF_ERROR(
      WithEarlierTimes(ReadSegments(store, runtime, plan.segments, apply, report)));
  return replay;
}

bool Replay::Covers(const PlaceSet& places) const {
  return std::ranges::all_of(places.ranges(),
                             [this](PlaceRange range) { return places_.Covers(range); });
}

Result<std::uint64_t> Replay::AddedBytes(const PlaceSet& places) {
  const std::uint32_t count = manifest_.bucket_count;
  if (bytes_before_.empty()) {
    std::vector<std::uint64_t> bytes(count + 1);
    ETALON_ASSIGN_OR_RETURN(const auto changes, overlay_.Read());
    for (;;) {
      ETALON_ASSIGN_OR_RETURN(const RunEntry* const entry, changes->Next());
      if (entry == nullptr) break;
      if (entry->action != RunEntry::Action::kPut) continue;
      bytes[store::BaseBucketOf(entry->key) + 1] +=
          entry->key.size() + entry->value.size() + kMaxRecordFramingBytes;
    }
    std::partial_sum(bytes.begin(), bytes.end(), bytes.begin());
    bytes_before_ = std::move(bytes);
  }
  std::uint64_t added = 0;
  std::uint32_t counted = 0;  // Several ranges may lie in one bucket.
  for (const PlaceRange range : places.ranges()) {
    const std::uint32_t first = std::clamp(range.first_bucket(), counted, count);
    counted = std::min(range.last_bucket(), count - 1) + 1;
    added += bytes_before_[counted] - bytes_before_[first];
  }
  return added;
}

Status Replay::Merge(const PlaceSet& places, const Source& base, const Sink& sink) {
  ETALON_ASSIGN_OR_RETURN(const auto changes, overlay_.Read());
  return BaseMerger(manifest_, places, *changes, sink).Run(base);
}

}  // namespace etalon::backup
