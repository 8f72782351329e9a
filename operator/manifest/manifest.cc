#include "operator/manifest/manifest.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/text/utf8.h"
#include "operator/manifest/abandon.h"
#include "operator/manifest/backup_reader.h"
#include "operator/manifest/changes_reader.h"
#include "operator/manifest/crd_schema.h"
#include "operator/manifest/ineffective_fields.h"
#include "operator/manifest/security_reader.h"
#include "operator/manifest/spaces_reader.h"
#include "operator/manifest/storage_reader.h"
#include "operator/manifest/yaml_documents.h"
#include "operator/manifest/yaml_reader.h"
#include "operator/manifest/yaml_values.h"
#include "placement/shard_by.h"

namespace etalon::controller {
namespace {

constexpr char kApiVersion[] = "sharding.etalon.dev/v1alpha1";
constexpr char kKind[] = "ShardedCollection";
constexpr char kAdopt[] = "etalon.dev/adopt";
constexpr std::uint64_t kMaxShards = 1024;
constexpr std::uint64_t kMaxBuckets = 1u << 20;
constexpr std::uint64_t kMaxWeight = 1'000'000;
constexpr std::size_t kMaxName = 40;
constexpr std::uint64_t kMaxCount = 1'000'000;

bool IsDnsLabel(std::string_view name) {
  const auto small = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto digit = [](char c) { return c >= '0' && c <= '9'; };
  return !name.empty() && small(name.front()) && (small(name.back()) || digit(name.back())) &&
         std::all_of(name.begin(), name.end(),
                     [&](char c) { return small(c) || digit(c) || c == '-'; });
}

// "shard-<number>", as the operator names them: any other name would silently mean nothing.
bool IsShardName(std::string_view name) {
  constexpr std::string_view kPrefix = "shard-";
  if (name.substr(0, kPrefix.size()) != kPrefix) return false;
  const std::string_view number = name.substr(kPrefix.size());
  return !number.empty() && number.size() <= 9 && (number.size() == 1 || number[0] != '0') &&
         std::all_of(number.begin(), number.end(), [](char c) { return c >= '0' && c <= '9'; });
}

void ReadMetadata(YamlReader metadata, CollectionSpec* spec) {
  metadata.Require("name", "set it to the collection's name");
  spec->name = metadata.String("name");
  if (metadata.HasValue("name") && spec->name.size() > kMaxName) {
    metadata.Error(
        "name", fmt::format("must be at most {} characters, got {}: pod names are derived from it",
                            kMaxName, spec->name.size()));
  } else if (metadata.HasValue("name") && !IsDnsLabel(spec->name)) {
    metadata.Error("name",
                   "must contain only lowercase letters, digits and '-', start with a letter and "
                   "not end with '-'");
  }
  metadata.Ignore("namespace");
  metadata.Ignore("labels");
  metadata.Ignore("generation");
  metadata.Ignore("resourceVersion");
  metadata.Ignore("uid");
  metadata.Ignore("creationTimestamp");
  metadata.Ignore("finalizers");
  metadata.Ignore("managedFields");
  metadata.Ignore("ownerReferences");
  metadata.Ignore("generateName");
  YamlReader annotations = metadata.Map("annotations");  // other annotations are other people's
  const std::string adopt = annotations.String(kAdopt);
  spec->adopt = CollectionId(FromHex(adopt));
  if (!adopt.empty() && !spec->adopt) {
    annotations.Error(kAdopt, "must be a collection ID: 1 to 16 hex digits");
  }
  if (auto shards = ParseAbandoned(annotations.String(kAbandonAnnotation)); shards.ok()) {
    spec->abandon = *std::move(shards);
  } else {
    annotations.Error(kAbandonAnnotation, shards.status().message());
  }
  for (const std::string& key : annotations.Keys()) {
    if (!key.starts_with(kAnnotationPrefix) || key == kAdopt || key == kAbandonAnnotation) continue;
    spec->notices.push_back(
        fmt::format("the annotation {} has no effect: the operator reads only {} and {}",
                    text::Printable(key), kAdopt, kAbandonAnnotation));
  }
  metadata.Finish();
}

void ReadShardBy(YamlReader shard_by, CollectionSpec* spec) {
  shard_by.Require("field", "set it to the name of the sharding key field");
  shard_by.Require("type", "Int64 or String");
  shard_by.Require("hash", "Murmur3, Crc32 or VshardCrc32c");
  spec->shard_by_field = shard_by.String("field");
  // Clients are told of it in that form, and it is never changed.
  const std::string told = placement::FormatShardBy(spec->shard_by_field);
  if (shard_by.HasValue("field") && !placement::ParseShardBy(told).ok()) {
    shard_by.Error("field", "must be a single field name without parentheses or spaces");
  }
  spec->key_type = shard_by.Enum<v1::KeyType>(
      "type", v1::KEY_TYPE_INT64, {{"Int64", v1::KEY_TYPE_INT64}, {"String", v1::KEY_TYPE_STRING}});
  spec->hash = shard_by.Enum<v1::HashFunction>("hash", v1::HASH_MURMUR3,
                                               {{"Murmur3", v1::HASH_MURMUR3},
                                                {"Crc32", v1::HASH_CRC32},
                                                {"VshardCrc32c", v1::HASH_VSHARD_CRC32C}});
  if (spec->key_type == v1::KEY_TYPE_INT64 && spec->hash == v1::HASH_VSHARD_CRC32C) {
    shard_by.Error("hash",
                   "VshardCrc32c hashes String keys only; choose Murmur3 or Crc32 for Int64");
  }
  shard_by.Finish();
}

void ReadShards(YamlReader* spec_reader, CollectionSpec* spec) {
  for (YamlReader& item : spec_reader->Maps("shards")) {
    const std::string name = item.String("name");
    ShardOverride shard;
    shard.weight = static_cast<std::uint32_t>(item.Number("weight", 100, 0, kMaxWeight));
    shard.policy = item.Enum<ShardPolicy>("policy", ShardPolicy::kBalanced,
                                          {{"Balanced", ShardPolicy::kBalanced},
                                           {"Locked", ShardPolicy::kLocked},
                                           {"Draining", ShardPolicy::kDraining}});
    if (!IsShardName(name)) {
      item.Error(
          "name",
          fmt::format("\"{}\" is not a shard name: shards are named shard-0, shard-1, ...", name));
    } else if (!spec->shards.emplace(name, shard).second) {
      item.Error("name", fmt::format("shard {} is listed twice", name));
    }
    item.Finish();
  }
}

void ReadRebalancing(YamlReader reader, CollectionSpec* spec) {
  RebalancingSpec& out = spec->rebalancing;
  out.mode = reader.Enum<RebalancingMode>("mode", RebalancingMode::kAutomatic,
                                          {{"Automatic", RebalancingMode::kAutomatic},
                                           {"Manual", RebalancingMode::kManual},
                                           {"Disabled", RebalancingMode::kDisabled}});
  out.shard = reader.String("shard");
  if (out.mode == RebalancingMode::kManual && !IsShardName(out.shard)) {
    reader.Error(
        "shard",
        "must name the shard that runs the rebalancer when the mode is Manual, such as shard-0");
  }
  out.max_freeze_millis =
      static_cast<std::uint32_t>(reader.Number("maxFreezeMilliseconds", 5, 1, 10000));
  out.disbalance_threshold_percent = reader.Real("disbalanceThresholdPercent", 1, 0, 100);
  out.max_sending =
      static_cast<std::uint32_t>(reader.Number("maxSendingPerShard", 4, 1, kMaxCount));
  out.max_receiving =
      static_cast<std::uint32_t>(reader.Number("maxReceivingPerShard", 16, 1, kMaxCount));
  out.max_transfer_bytes_per_second =
      reader.Quantity("maxTransferBytesPerSecond", out.max_transfer_bytes_per_second);
  out.pace = reader.Enum<RebalancingPace>(
      "pace", out.pace,
      {{"Adaptive", RebalancingPace::kAdaptive}, {"Full", RebalancingPace::kFull}});
  out.balance_by =
      reader.Enum<BalanceBy>("balanceBy", out.balance_by,
                             {{"Buckets", BalanceBy::kBuckets}, {"Bytes", BalanceBy::kBytes}});
  reader.Finish();
}

void ReadZones(YamlReader reader, CollectionSpec* spec) {
  reader.Ignore("topologyKey");
  spec->leader_zone = reader.String("leader");
  std::set<std::pair<std::string, std::string>> pairs;
  for (YamlReader& item : reader.Maps("distances")) {
    ZoneDistance distance;
    distance.from = item.String("from");
    distance.to = item.String("to");
    distance.distance = static_cast<std::uint32_t>(item.Number("distance", 0, 0, kMaxCount));
    item.Require("distance", "reads prefer replicas at a smaller distance");
    if (distance.from.empty() || distance.to.empty()) {
      item.Error("from", "a distance needs both a from zone and a to zone");
    } else if (!pairs.emplace(distance.from, distance.to).second) {
      item.Error("from", fmt::format("the distance from {} to {} is given twice", distance.from,
                                     distance.to));
    }
    spec->distances.push_back(std::move(distance));
    item.Finish();
  }
  for (YamlReader& item : reader.Maps("assignments")) {
    item.Ignore("node");
    const std::string zone = item.String("zone");
    if (zone.empty()) item.Error("zone", "must name a zone");
    for (const std::string& replica : item.Strings("replicas")) {
      if (!spec->zones.emplace(replica, zone).second) {
        item.Error("replicas", fmt::format("{} is assigned to two zones", replica));
      }
    }
    item.Finish();
  }
  reader.Finish();
}

void ReadRouter(YamlReader reader, CollectionSpec* spec) {
  spec->routers = static_cast<std::uint32_t>(reader.Number("replicas", 2, 0, kMaxShards));
  spec->routers_autoscaled = reader.Bool("autoscaled", false);
  spec->config_update = reader.Enum<ConfigUpdate>(
      "configUpdate", ConfigUpdate::kRolling,
      {{"Rolling", ConfigUpdate::kRolling}, {"Live", ConfigUpdate::kLive}});
  spec->router_image = reader.String("image");
  for (const char* key : {"resources", "pod", "service"}) reader.Ignore(key);
  reader.Finish();
}

void ReadFunctionsRef(YamlReader reader, CollectionSpec* spec) {
  spec->functions_ref = reader.String("name");
  if (spec->functions_ref.empty())
    reader.Error("name", "must name the ConfigMap, or locally the directory, with the Lua modules");
  reader.Finish();
}

void ReadSpec(YamlReader reader, CollectionSpec* spec) {
  reader.Require("version", "set it to the Etalon version to run, such as 0.3.0");
  reader.Require("shardNum", "choose how many shards the collection has");
  reader.Require("shardBy", "it defines how keys are hashed and cannot be changed later");
  spec->version = reader.String("version");
  spec->max_format = static_cast<std::uint32_t>(reader.Number("maxFormat", 0, 1, kMaxCount));
  spec->shard_num = static_cast<std::uint32_t>(reader.Number("shardNum", 0, 1, kMaxShards));
  spec->bucket_count =
      static_cast<std::uint32_t>(reader.Number("bucketCount", 3000, 1, kMaxBuckets));
  const std::uint64_t replicas = reader.Number("replicasPerShard", 3, 1, 5);
  if (replicas % 2 == 0) {
    reader.Error(
        "replicasPerShard",
        fmt::format("must be 1, 3 or 5, got {}: an even number adds no fault tolerance", replicas));
  }
  spec->replicas_per_shard = static_cast<std::uint32_t>(replicas);
  if (reader.Has("shardBy")) ReadShardBy(reader.Map("shardBy"), spec);
  ReadSpaces(&reader, spec);
  ReadChanges(&reader, spec);
  ReadShards(&reader, spec);
  ReadSecurityAndUsers(&reader, spec);
  ReadRestoreAndBackup(&reader, spec);
  ReadRebalancing(reader.Map("rebalancing"), spec);
  YamlReader resharding = reader.Map("resharding");
  spec->strategy =
      resharding.Enum<ReshardingStrategy>("strategy", ReshardingStrategy::kAutomatic,
                                          {{"Automatic", ReshardingStrategy::kAutomatic},
                                           {"Split", ReshardingStrategy::kSplit},
                                           {"Weights", ReshardingStrategy::kWeights}});
  resharding.Finish();
  YamlReader scale_down = reader.Map("scaleDown");
  spec->scale_down = scale_down.Enum<ScaleDownPolicy>(
      "policy", ScaleDownPolicy::kDrain,
      {{"Drain", ScaleDownPolicy::kDrain}, {"Forbid", ScaleDownPolicy::kForbid}});
  scale_down.Finish();
  spec->paused = reader.Bool("paused", false);
  ReadStorage(reader.Map("storage"), spec);
  ReadRouter(reader.Map("router"), spec);
  YamlReader sidecar = reader.Map("sidecar");
  sidecar.Ignore("image");
  sidecar.Ignore("resources");
  sidecar.Finish();
  spec->jobs_image = reader.Map("jobs").String("image");
  ReadZones(reader.Map("zones"), spec);
  YamlReader functions = reader.Map("functionsConfigMapRef");
  if (reader.HasValue("functionsConfigMapRef")) ReadFunctionsRef(std::move(functions), spec);
  reader.Finish();
}

// Adds the violations and notices of a spec that was read without errors.
void ReviewSpec(const YAML::Node& document, const std::vector<YAML::Node>& others, Manifest* out) {
  CollectionSpec& spec = *out->spec;
  nlohmann::json written;
  for (const auto& [name, node] : FieldsOf(document).fields) {
    if (name == "spec") written = YamlToJson(node, name, &spec.violations, &spec.notices);
  }
  CheckAgainstCrd(written, &spec.violations, &spec.notices);
  for (std::string& notice : FindIneffectiveFields(spec, written))
    spec.notices.push_back(std::move(notice));
  if (const auto fields = FindKubernetesFields(written); !fields.empty()) {
    out->local_notices.push_back(fmt::format(
        "these fields have no effect on the local platform: {}", fmt::join(fields, ", ")));
  }
  for (const YAML::Node& other : others) {
    out->local_notices.push_back(
        fmt::format("the document at line {} of the manifest has no effect, because it is not a {}",
                    other.Mark().line + 1, kKind));
  }
}

Manifest ReadDocument(const YAML::Node& document) {
  Manifest out;
  CollectionSpec spec;
  YamlReader reader(document, "", &out.errors);
  const std::string version = reader.String("apiVersion");
  if (version != kApiVersion)
    reader.Error("apiVersion", fmt::format("must be {}, got \"{}\"", kApiVersion, version));
  reader.Ignore("kind");
  reader.Ignore("status");
  reader.Require("metadata", "set it to the collection's name");
  reader.Require("spec", "it describes the desired state of the collection");
  if (reader.Has("metadata")) ReadMetadata(reader.Map("metadata"), &spec);
  if (reader.Has("spec")) ReadSpec(reader.Map("spec"), &spec);
  reader.Finish();
  if (out.errors.empty()) out.spec = std::move(spec);
  return out;
}

}  // namespace

Manifest ParseManifest(std::string_view text) {
  Manifest out;
  if (text.size() > kMaxManifestBytes) {
    out.errors.push_back(
        fmt::format("the manifest has {} bytes; the limit is {}", text.size(), kMaxManifestBytes));
    return out;
  }
  try {  // yaml-cpp throws
    std::vector<YAML::Node> others;
    const std::vector<YAML::Node> found = LoadCollections(std::string(text), &others);
    if (found.size() != 1) {
      out.errors.push_back(
          fmt::format("the manifest must contain exactly one {}, found {}", kKind, found.size()));
      return out;
    }
    out = ReadDocument(found[0]);
    if (out.spec) ReviewSpec(found[0], others, &out);
    return out;
  } catch (const YAML::Exception& e) {
    out.errors = {fmt::format("the manifest is not valid YAML: {}", e.what())};
    out.spec.reset();
    return out;
  }
}

std::vector<std::string> CheckCreation(const CollectionSpec& spec) {
  std::vector<std::string> errors = spec.violations;
  // A restore adds the shards beyond bucketCount once it is finished.
  if (spec.shard_num <= spec.bucket_count || spec.restore_from) return errors;
  errors.push_back(fmt::format(
      "spec.shardNum: must be at most bucketCount ({}) when the collection is created, got {}",
      spec.bucket_count, spec.shard_num));
  return errors;
}

std::vector<std::string> CheckChange(const CollectionSpec& before, const CollectionSpec& after) {
  const std::set<std::string> tolerated(before.violations.begin(), before.violations.end());
  std::vector<std::string> errors = after.violations;
  std::erase_if(errors, [&](const std::string& error) { return tolerated.contains(error); });
  if (before.name != after.name) {
    errors.push_back(
        fmt::format("metadata.name: cannot change from {} to {}; use a separate data directory for "
                    "another collection",
                    before.name, after.name));
  }
  if (before.bucket_count != after.bucket_count) {
    errors.push_back(
        fmt::format("spec.bucketCount: is fixed at creation and cannot change from {} to {}",
                    before.bucket_count, after.bucket_count));
  }
  if (before.shard_by_field != after.shard_by_field || before.key_type != after.key_type ||
      before.hash != after.hash) {
    errors.push_back(
        "spec.shardBy: is fixed at creation because it determines record placement; revert the "
        "change");
  }
  return errors;
}

std::vector<std::string> WarningsOf(const CollectionSpec& spec) {
  std::vector<std::string> warnings = spec.notices;
  for (const std::string& violation : spec.violations)
    warnings.push_back(violation + " (tolerated in an existing collection)");
  return warnings;
}

}  // namespace etalon::controller
