#include "backup/export/backup_export.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/export/backup_reader.h"
#include "backup/format/backup_expiry.h"
#include "backup/format/places.h"
#include "backup/repository/damage.h"
#include "engine/bucket/chunk_records.h"
#include "engine/bucket/sharding_keys.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

// Turns the content of data files into the selected records.
class ExportDecoder {
 public:
  ExportDecoder(const Manifest& manifest, const Selection& selection, const RecordSink& sink)
      : manifest_(manifest),
        selection_(selection),
        sink_(sink),
        expiry_(BackupExpiry(manifest).FilterAt(0)) {
    for (const v1::Space& space : manifest.spaces) spaces_[space.number()] = space.name();
  }

  Status Decode(std::string_view payload) {
    const auto records = bucket::ParseChunkRecords(payload);
    if (!records) return DataLoss("a backup file has invalid records");
    for (const bucket::ChunkRecord& stored : *records) {
      ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                              store::ParseDataKey(stored.key, manifest_.bucket_count));
      if (parts.space == store::kRequestSpace) continue;
      const auto space = spaces_.find(parts.space.value());
      if (space == spaces_.end()) return DataLoss("a backup file has a record of an unknown space");
      v1::Record record;
      record.set_space(space->second);
      record.set_routing_value(parts.value.value());
      if (parts.sharding_key) {
        bucket::SetShardingKey(manifest_.shard_by, *parts.sharding_key, &record);
      }
      if (!selection_.Contains(record)) continue;
      ETALON_ASSIGN_OR_RETURN(const auto live, expiry_.Open(parts.space, stored.value));
      if (!live) continue;
      record.set_key(std::string(parts.key));
      record.set_value(std::string(live->value));
      record.set_expires_at_millis(live->expires_at_millis);
      ETALON_RETURN_IF_ERROR(parts.sharding_key ? Hold(std::move(record))
                                                : Overtake(std::move(record)));
    }
    return OkStatus();
  }

  Status Flush() {
    for (v1::Record& record : held_) {
      if (record.expires_at_millis() != 0 && !expiring_.contains({record.space(), record.key()}))
        continue;
      ETALON_RETURN_IF_ERROR(sink_(std::move(record)));
    }
    expiring_.clear();
    held_.clear();
    held_bytes_ = 0;
    return OkStatus();
  }

 private:
  static constexpr std::size_t kMaxHeldBytes = std::size_t{16} << 20U;

  // Keyless records are stored after the keyed ones of their routing value. They overtake them
  // here, because an import cannot create one once that value has too many sharding keys.
  Status Hold(v1::Record record) {
    if (held_bytes_ > kMaxHeldBytes ||
        (!held_.empty() && held_.back().routing_value() != record.routing_value())) {
      ETALON_RETURN_IF_ERROR(Flush());
    }
    held_bytes_ += sizeof(record) + record.ByteSizeLong();
    if (record.expires_at_millis() != 0) expiring_.emplace(record.space(), record.key());
    held_.push_back(std::move(record));
    return OkStatus();
  }

  // A keyed record beside a keyless one has expired, and importing it later would remove that one.
  Status Overtake(v1::Record keyless) {
    if (!held_.empty() && held_.back().routing_value() == keyless.routing_value()) {
      expiring_.erase({keyless.space(), keyless.key()});
    }
    return sink_(std::move(keyless));
  }

  const Manifest& manifest_;
  const Selection& selection_;
  const RecordSink& sink_;
  // It hides nothing. Only a collection judges expiry, because any single clock may be wrong.
  const bucket::ExpiryFilter expiry_;
  std::map<std::uint32_t, std::string> spaces_;  // The names, by number.
  std::vector<v1::Record> held_;
  // The spaces and keys of the held records that have an expiry and no keyless successor.
  std::set<std::pair<std::string, std::string>> expiring_;
  std::size_t held_bytes_ = 0;
};

}  // namespace

Status DecodeStoredRecords(const Manifest& manifest, const Selection& selection,
                           const std::function<Status(const PayloadSink&)>& read,
                           const RecordSink& sink) {
  ExportDecoder decoder(manifest, selection, sink);
  ETALON_RETURN_IF_ERROR(
      read([&decoder](std::string_view payload) { return decoder.Decode(payload); }));
  return decoder.Flush();
}

Result<Gaps> ExportBackupRecords(ObjectStore& store, Runtime& runtime, const Manifest& manifest,
                                 const Selection& selection, const BackupExportOptions& options,
                                 const RecordSink& sink) {
  const PlaceSet& places = selection.places();
  if (const Gaps known = GapsWithin(manifest, places); known.partial() && !options.allow_partial) {
    return FailedPrecondition(Reason::kNone, "the backup " + manifest.id +
                                                 " is partial: " + DescribeGaps(known) +
                                                 ". To export what it has, use --allow-partial");
  }
  BackupReader reader(store, runtime, manifest);
  if (!options.skip_damaged) {
    // An import behind a pipe would write the records that come before the damage.
    ETALON_ASSIGN_OR_RETURN(const KnownDamage damage,
                            reader.FindDamage(places, DamageSearch::kMarks));
    ETALON_RETURN_IF_ERROR(WithDamageAdvice(damage.first));
  }
  Gaps gaps;
  const auto read = [&](const PayloadSink& decode) -> Status {
    ETALON_ASSIGN_OR_RETURN(gaps, reader.Read(places, options.skip_damaged, decode));
    return OkStatus();
  };
  ETALON_RETURN_IF_ERROR(DecodeStoredRecords(manifest, selection, read, sink));
  return gaps;
}

}  // namespace etalon::backup
