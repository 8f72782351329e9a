#include "backup/format/manifest.h"

#include <absl/time/time.h>

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>

#include "backup/format/coverage.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/time_ranges.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

using Json = nlohmann::json;

constexpr int kMaxJsonDepth = 8;
constexpr std::uint32_t kMaxBucketCount = 1u << 20;
constexpr char kPartialFeature[] = "partial";
constexpr char kPackedFeature[] = "packed";
constexpr char kTtlFeature[] = "ttl";
constexpr char kSalvageFeature[] = "salvage";

// The readers below throw, as the JSON library does. Decode turns that into a Status.
void Require(bool holds, const std::string& what) {
  if (!holds) throw std::invalid_argument(what);
}

template <class Value, class Reader>
Result<Value> Decode(const Reader& read) {
  try {
    return read();
  } catch (const Json::parse_error&) {
    return DataLoss("it is truncated or not JSON");
  } catch (const Json::exception&) {
    return DataLoss("a field is missing or has the wrong type");
  } catch (const std::invalid_argument& invalid) {
    return DataLoss(invalid.what());
  }
}

// The depth is limited because copying and printing a value are recursive.
Json ParseJson(std::string_view text) {
  return Json::parse(text, [](int depth, Json::parse_event_t, const Json&) {
    Require(depth <= kMaxJsonDepth, "it is nested too deeply");
    return true;
  });
}

template <class Number>
Number NumberAt(const Json& object, const char* key,
                Number max = std::numeric_limits<Number>::max()) {
  const Json& value = object.at(key);
  if (!value.is_number_unsigned() || value.get<std::uint64_t>() > static_cast<std::uint64_t>(max)) {
    Require(false, std::string(key) + " is out of range");
  }
  return value.get<Number>();
}

template <class Number>
Number NumberOr(const Json& object, const char* key, Number absent = 0) {
  return object.contains(key) ? NumberAt<Number>(object, key) : absent;
}

Json FenceToJson(const v1::RequestFence& fence) {
  Json expiries = Json::array();
  for (const v1::TimeRange& range : fence.expiries()) {
    expiries.push_back(
        {{"firstMillis", range.first_millis()}, {"lastMillis", range.last_millis()}});
  }
  return {{"era", fence.era()}, {"expiries", std::move(expiries)}};
}

v1::RequestFence FenceFromJson(const Json& in) {
  v1::RequestFence fence;
  fence.set_era(NumberAt<std::uint32_t>(in, "era"));
  for (const Json& range : in.at("expiries")) {
    const auto last = NumberAt<std::uint64_t>(range, "lastMillis");
    bucket::AddTimeRange(NumberAt(range, "firstMillis", last), last, fence.mutable_expiries());
  }
  return fence;
}

std::set<std::string> BackupIdsAt(const Json& object, const char* key) {
  auto ids = object.value(key, std::set<std::string>());
  for (const std::string& id : ids) Require(IsBackupId(id), "a backup ID is invalid");
  return ids;
}

std::string TextAt(const Json& object, const char* key) {
  return object.at(key).get<std::string>();
}

Status CheckFormat(const Json& object) {
  const auto format = NumberAt<std::uint64_t>(object, "format");
  if (format <= kMaxBackupFormat) return OkStatus();
  return FailedPrecondition(Reason::kNewerFormat,
                            "it is in backup format " + std::to_string(format) +
                                ", and this program reads formats up to " +
                                std::to_string(kMaxBackupFormat) + ". Use a newer version");
}

Status CheckFeatures(const Json& backup) {
  for (const Json& feature : backup.value("requires", Json::array())) {
    if (feature == kPartialFeature || feature == kPackedFeature || feature == kTtlFeature ||
        feature == kSalvageFeature)
      continue;
    return FailedPrecondition(Reason::kNewerFormat, "it requires the feature " + feature.dump() +
                                                        ". Use a newer version");
  }
  return OkStatus();
}

Json FileToJson(const DataFile& file) {
  Json out = {{"backup", file.backup},
              {"sha256", file.sha256},
              {"bytes", file.bytes},
              {"storedBytes", file.stored_bytes},
              {"records", file.records}};
  if (file.checked_millis != 0) out["checkedMillis"] = file.checked_millis;
  if (!file.places.empty()) {
    out["begin"] = file.places.begin;
    out["end"] = file.places.end;
  }
  return out;
}

DataFile FileFromJson(const Json& in, std::uint64_t max_bytes) {
  DataFile file{
      .backup = TextAt(in, "backup"),
      .sha256 = TextAt(in, "sha256"),
      .bytes = NumberAt(in, "bytes", max_bytes),
      .stored_bytes = NumberAt(in, "storedBytes", 2 * max_bytes),
      .records = NumberAt<std::uint64_t>(in, "records"),
      .checked_millis = NumberOr<std::int64_t>(in, "checkedMillis"),
      .places = {NumberOr<std::uint64_t>(in, "begin"), NumberOr<std::uint64_t>(in, "end")}};
  Require(!file.places.empty() || file.places == PlaceRange(), "a file ends before it begins");
  Require(IsBackupId(file.backup) && IsSha256(file.sha256), "a file name is invalid");
  return file;
}

Json FunctionsToJson(const v1::FunctionSet& functions) {
  Json out = {{"modules", Json::array()}, {"declarations", Json::array()}};
  for (const v1::FunctionModule& module : functions.modules()) {
    out["modules"].push_back(
        {{"name", module.name()}, {"sourceBase64", security::Base64Encode(module.source())}});
  }
  for (const v1::FunctionDeclaration& declared : functions.declarations()) {
    out["declarations"].push_back({{"name", declared.name()}, {"readOnly", declared.read_only()}});
  }
  return out;
}

v1::FunctionSet FunctionsFromJson(const Json& in) {
  v1::FunctionSet functions;
  for (const Json& entry : in.at("modules")) {
    const Result<std::string> source = security::Base64Decode(TextAt(entry, "sourceBase64"));
    Require(source.ok(), "the source of a module is not Base64");
    v1::FunctionModule& module = *functions.add_modules();
    module.set_name(TextAt(entry, "name"));
    module.set_source(*source);
  }
  for (const Json& entry : in.at("declarations")) {
    v1::FunctionDeclaration& declared = *functions.add_declarations();
    declared.set_name(TextAt(entry, "name"));
    declared.set_read_only(entry.at("readOnly").get<bool>());
  }
  return functions;
}

v1::WatchPosition CutAt(const Json& object, const char* key) {
  const Result<std::string> bytes = security::Base64Decode(TextAt(object, key));
  v1::WatchPosition cut;
  Require(bytes.ok() && cut.ParseFromString(*bytes), "a cut is invalid");
  return cut;
}

v1::ShardBy ShardByFromJson(const Json& in) {
  v1::KeyType type = v1::KEY_TYPE_INT64;
  v1::HashFunction hash = v1::HASH_MURMUR3;
  Require(v1::KeyType_Parse(TextAt(in, "type"), &type) &&
              v1::HashFunction_Parse(TextAt(in, "hash"), &hash),
          "shardBy has an unknown type or hash");
  v1::ShardBy shard_by;
  shard_by.set_field(TextAt(in, "field"));
  shard_by.set_type(type);
  shard_by.set_hash(hash);
  return shard_by;
}

Gaps GapsFromJson(const Json& in, std::uint32_t bucket_count) {
  const std::uint8_t level = NumberAt(in, "level", kHighestLevel);
  Require(bucket_count <= kMaxBucketCount >> level, "level is out of range");
  auto missing = ParseRanges(TextAt(in, "missing"), bucket_count << level);
  Require(missing.has_value(), "its list of missing buckets is invalid");
  Gaps gaps{level, *std::move(missing), in.at("uncomparedShards").get<std::set<std::string>>()};
  auto incomplete = ParseRanges(in.value("incomplete", ""), bucket_count << level);
  Require(incomplete.has_value(), "its list of incomplete buckets is invalid");
  gaps.incomplete = *std::move(incomplete);
  gaps.outdated = in.value("outdated", "");
  Require(gaps.partial(), "it does not say why it is partial");
  return gaps;
}

Manifest ManifestFromJson(const Json& in) {
  Manifest manifest{.id = TextAt(in, "id"),
                    .label = TextAt(in, "label"),
                    .collection = CollectionId(FromHex(TextAt(in, "collection"))),
                    .deployment = FromHex(TextAt(in, "deployment")),
                    .collection_name = TextAt(in, "collectionName"),
                    .started_millis = NumberAt<std::int64_t>(in, "startedMillis"),
                    .finished_millis = NumberAt<std::int64_t>(in, "finishedMillis"),
                    .data_format = NumberAt<std::uint32_t>(in, "dataFormat"),
                    .bucket_count = NumberAt(in, "bucketCount", kMaxBucketCount),
                    .shards = NumberAt<std::uint32_t>(in, "shards"),
                    .shard_by = ShardByFromJson(in.at("shardBy")),
                    .functions = FunctionsFromJson(in.at("functions")),
                    .records = NumberAt<std::uint64_t>(in, "records"),
                    .bytes = NumberAt<std::uint64_t>(in, "bytes"),
                    .stored_bytes = NumberAt<std::uint64_t>(in, "storedBytes"),
                    .uploaded_bytes = NumberAt<std::uint64_t>(in, "uploadedBytes"),
                    .index = FileFromJson(in.at("index"), kMaxPackedIndexBytes),
                    .request = in.value("request", ""),
                    .verified_millis = NumberOr<std::int64_t>(in, "verifiedMillis"),
                    .damaged_files = NumberOr<std::uint64_t>(in, "damagedFiles")};
  manifest.latest_expiry_micros = NumberOr<std::uint64_t>(in, "latestExpiryMicros");
  if (in.contains("requestFence")) manifest.fence = FenceFromJson(in.at("requestFence"));
  manifest.packed = in.value("requires", std::set<std::string>()).contains(kPackedFeature);
  if (in.contains("changesFrom")) {
    manifest.cuts = {CutAt(in, "changesFrom"), CutAt(in, "consistentFrom")};
  }
  if (in.contains("indexCopy")) {
    manifest.index_copy = FileFromJson(in.at("indexCopy"), kMaxPackedIndexBytes);
  }
  for (const Json& entry : in.at("spaces")) {
    v1::Space& space = manifest.spaces.emplace_back();
    space.set_name(TextAt(entry, "name"));
    space.set_number(NumberAt<std::uint16_t>(entry, "number"));
    if (entry.contains("defaultTtlMillis")) {
      space.set_default_ttl_millis(
          NumberAt(entry, "defaultTtlMillis", bucket::kMaxRecordTtlMillis));
    }
  }
  Require(IsBackupId(manifest.id) && manifest.collection && manifest.bucket_count > 0,
          "its ID, collection or bucketCount is invalid");
  if (in.contains(kPartialFeature)) {
    manifest.gaps = GapsFromJson(in.at(kPartialFeature), manifest.bucket_count);
  }
  return manifest;
}

BucketCopy BucketFromJson(const Json& in) {
  BucketCopy copy{
      .bucket = {NumberAt<std::uint8_t>(in, "level"), NumberAt<std::uint32_t>(in, "bucket")},
      .shard = ShardUid(FromHex(TextAt(in, "shard"))),
      .epoch = Epoch(NumberAt<std::uint64_t>(in, "epoch")),
      .applied_index = LogIndex(NumberAt<std::uint64_t>(in, "appliedIndex")),
      .count = NumberOr<std::uint32_t>(in, "count", 1)};
  for (const Json& file : in.at("files")) {
    copy.files.push_back(FileFromJson(file, kMaxDataFileBytes));
  }
  return copy;
}

bool HasOnly(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

constexpr std::string_view kDigits = "0123456789";
constexpr std::string_view kHexDigits = "0123456789abcdef";

}  // namespace

std::string NewBackupId(std::int64_t unix_millis, std::uint64_t random) {
  return absl::FormatTime("%Y%m%d-%H%M%S-", absl::FromUnixMillis(unix_millis),
                          absl::UTCTimeZone()) +
         ToHex(random).substr(8);
}

bool IsBackupId(std::string_view text) {
  return text.size() == 24 && HasOnly(text.substr(0, 8), kDigits) && text[8] == '-' &&
         HasOnly(text.substr(9, 6), kDigits) && text[15] == '-' &&
         HasOnly(text.substr(16), kHexDigits);
}

bool IsSha256(std::string_view text) { return text.size() == 64 && HasOnly(text, kHexDigits); }

bool IsLabel(std::string_view text) {
  return !text.empty() && text.size() <= 63 &&
         HasOnly(text, "abcdefghijklmnopqrstuvwxyz0123456789.-");
}

bool HasTtlSpaces(const Manifest& manifest) {
  return std::ranges::any_of(manifest.spaces, &v1::Space::has_default_ttl_millis);
}

std::uint32_t FormatOf(const Manifest& manifest) {
  const bool has_feature = manifest.packed || manifest.gaps.partial() || HasTtlSpaces(manifest);
  return has_feature ? kMaxBackupFormat : kFirstBackupFormat;
}

std::string EncodeManifest(const Manifest& manifest) {
  Json spaces = Json::array();
  for (const v1::Space& space : manifest.spaces) {
    spaces.push_back({{"name", space.name()}, {"number", space.number()}});
    if (space.has_default_ttl_millis())
      spaces.back()["defaultTtlMillis"] = space.default_ttl_millis();
  }
  Json backup = {{"id", manifest.id},
                 {"label", manifest.label},
                 {"collection", ToHex(manifest.collection.value())},
                 {"deployment", ToHex(manifest.deployment)},
                 {"collectionName", manifest.collection_name},
                 {"startedMillis", manifest.started_millis},
                 {"finishedMillis", manifest.finished_millis},
                 {"dataFormat", manifest.data_format},
                 {"bucketCount", manifest.bucket_count},
                 {"shards", manifest.shards},
                 {"shardBy",
                  {{"field", manifest.shard_by.field()},
                   {"type", v1::KeyType_Name(manifest.shard_by.type())},
                   {"hash", v1::HashFunction_Name(manifest.shard_by.hash())}}},
                 {"spaces", std::move(spaces)},
                 {"functions", FunctionsToJson(manifest.functions)},
                 {"records", manifest.records},
                 {"bytes", manifest.bytes},
                 {"storedBytes", manifest.stored_bytes},
                 {"uploadedBytes", manifest.uploaded_bytes},
                 {"index", FileToJson(manifest.index)}};
  if (manifest.latest_expiry_micros != 0) {
    backup["latestExpiryMicros"] = manifest.latest_expiry_micros;
  }
  if (manifest.fence.era() != 0) backup["requestFence"] = FenceToJson(manifest.fence);
  if (!manifest.request.empty()) backup["request"] = manifest.request;
  if (manifest.verified_millis != 0) backup["verifiedMillis"] = manifest.verified_millis;
  if (manifest.damaged_files != 0) backup["damagedFiles"] = manifest.damaged_files;
  if (const auto& cuts = manifest.cuts) {
    backup["changesFrom"] = security::Base64Encode(cuts->changes_from.SerializeAsString());
    backup["consistentFrom"] = security::Base64Encode(cuts->consistent_from.SerializeAsString());
  }
  if (manifest.index_copy) backup["indexCopy"] = FileToJson(*manifest.index_copy);
  if (manifest.packed) backup["requires"].push_back(kPackedFeature);
  if (HasTtlSpaces(manifest)) backup["requires"].push_back(kTtlFeature);
  const Gaps& gaps = manifest.gaps;
  if (gaps.partial()) {
    backup["requires"].push_back(kPartialFeature);
    backup[kPartialFeature] = {{"level", gaps.level},
                               {"missing", FormatRanges(gaps.missing)},
                               {"uncomparedShards", gaps.uncompared_shards}};
  }
  if (gaps.from_damage()) {
    backup["requires"].push_back(kSalvageFeature);
    backup[kPartialFeature]["incomplete"] = FormatRanges(gaps.incomplete);
    backup[kPartialFeature]["outdated"] = gaps.outdated;
  }
  const Json whole = {{"format", FormatOf(manifest)},
                      {"backup", backup},
                      {"sha256", security::Sha256Hex(backup.dump())}};
  return whole.dump(1) + "\n";
}

Result<Manifest> DecodeManifest(std::string_view text) {
  return Decode<Manifest>([text]() -> Result<Manifest> {
    const Json whole = ParseJson(text);
    ETALON_RETURN_IF_ERROR(CheckFormat(whole));
    const Json& backup = whole.at("backup");
    Require(security::Sha256Hex(backup.dump()) == TextAt(whole, "sha256"),
            "it was altered: its checksum does not match");
    ETALON_RETURN_IF_ERROR(CheckFeatures(backup));
    return ManifestFromJson(backup);
  });
}

std::string EncodeBucket(const BucketCopy& copy) {
  Json files = Json::array();
  for (const DataFile& file : copy.files) files.push_back(FileToJson(file));
  Json line = {{"bucket", copy.bucket.number},
               {"level", copy.bucket.level},
               {"shard", ToHex(copy.shard.value())},
               {"epoch", copy.epoch.value()},
               {"appliedIndex", copy.applied_index.value()},
               {"files", std::move(files)}};
  if (copy.count != 1) line["count"] = copy.count;
  return line.dump();
}

Result<BucketCopy> DecodeBucket(std::string_view text) {
  return Decode<BucketCopy>([text] { return BucketFromJson(ParseJson(text)); });
}

std::string EncodeFile(const DataFile& file) { return FileToJson(file).dump(); }

Result<DataFile> DecodeFile(std::string_view text) {
  return Decode<DataFile>([text] { return FileFromJson(ParseJson(text), kMaxDataFileBytes); });
}

std::string SpecName(v1::KeyType type) { return type == v1::KEY_TYPE_INT64 ? "Int64" : "String"; }

std::string SpecName(v1::HashFunction hash) {
  return hash == v1::HASH_MURMUR3 ? "Murmur3" : hash == v1::HASH_CRC32 ? "Crc32" : "VshardCrc32c";
}

std::string EncodeClaim(const Claim& claim) {
  const Json out = {{"format", kFirstBackupFormat}, {"deadlineMillis", claim.deadline_millis},
                    {"backups", claim.backups},     {"deleting", claim.deleting},
                    {"reusable", claim.reusable},   {"removes", claim.removes}};
  return out.dump() + "\n";
}

Result<Claim> DecodeClaim(std::string_view text) {
  return Decode<Claim>([text]() -> Result<Claim> {
    const Json in = ParseJson(text);
    ETALON_RETURN_IF_ERROR(CheckFormat(in));
    return Claim{.deadline_millis = NumberAt<std::int64_t>(in, "deadlineMillis"),
                 .backups = in.at("backups").get<std::set<std::string>>(),
                 .deleting = in.at("deleting").get<bool>(),
                 .reusable = BackupIdsAt(in, "reusable"),
                 .removes = BackupIdsAt(in, "removes")};
  });
}

}  // namespace etalon::backup
