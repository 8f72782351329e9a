// A base and its archived changes, with a model of the records that they must give.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "backup/format/archive_files.h"
#include "backup/format/replay_plan.h"
#include "backup/testing/backups.h"
#include "backup/testing/fake_runtime.h"
#include "backup/testing/memory_object_store.h"
#include "engine/store/expiring_value.h"
#include "engine/store/keys.h"

namespace etalon::backup {

struct TestChange {
  v1::JournalChange::Kind kind = v1::JournalChange::PUT;
  std::uint64_t routing_value = 0;
  std::optional<std::string> sharding_key = "dora";
  std::uint16_t space = 1;
  std::string key = {};
  std::string value = {};
  std::uint64_t expires_at_millis = 0;
  bool removes_keyless = false;
};

struct ModeledState {
  static constexpr std::uint32_t kBuckets = 6;
  static constexpr std::uint16_t kTtlSpace = 2;
  static constexpr std::uint16_t kLastSpace = 3;

  // Changes only the model.
  void Apply(const TestChange& change) {
    const auto& [kind, value, owner, space, key, content, expiry, removes_keyless] = change;
    if (kind == v1::JournalChange::DELETE_RANGE) {
      std::erase_if(model, [&change](const auto& record) {
        const auto& [its_value, its_owner, its_space, its_key] = record.first;
        if (its_value != change.routing_value || its_owner != change.sharding_key) return false;
        return change.space == 0 || (its_space == change.space && its_key >= change.key &&
                                     (change.value.empty() || its_key < change.value));
      });
      return;
    }
    if (removes_keyless) model.erase({value, std::nullopt, space, key});
    model.erase({value, owner, space, key});
    if (kind != v1::JournalChange::PUT) return;
    model[{value, owner, space, key}] =
        space == kTtlSpace ? store::EncodeExpiringValue({content, expiry}) : content;
  }

  // Adds one transaction to the current segment, without applying it.
  void Archive(const std::vector<TestChange>& changes, ShardUid shard = ShardUid(1)) {
    v1::JournalEntry entry;
    entry.mutable_history()->set_last_index(++indexes[shard]);
    v1::JournalEvent& event = *entry.add_events();
    for (const TestChange& change : changes) {
      v1::JournalChange& out = *event.add_changes();
      out.set_kind(change.kind);
      out.set_owner(static_cast<std::uint32_t>(event.owners_size()));
      out.set_space(change.space);
      out.set_key(change.key);
      out.set_value(change.value);
      out.set_expires_at_millis(change.expires_at_millis);
      out.set_removes_keyless(change.removes_keyless);
      v1::JournalOwner& owner = *event.add_owners();
      owner.set_routing_value(change.routing_value);
      if (change.sharding_key) owner.set_sharding_key(*change.sharding_key);
    }
    v1::SegmentRun& run = *segment.add_runs();
    run.set_shard(shard.value());
    run.add_entries(entry.SerializeAsString());
  }

  void Write(const TestChange& change) {
    Apply(change);
    Archive({change});
  }

  void EndSegment() {
    SegmentFile& file = plan->segments.emplace_back();
    file.path = "segments/" + std::to_string(plan->segments.size());
    objects[file.path] = EncodeSegment(std::exchange(segment, {}), &file.info).value();
  }

  // Writes the model as the base.
  void BackUp(bool packed = true) {
    Manifest described{.collection = CollectionId(0xabc),
                       .collection_name = "orders",
                       .bucket_count = kBuckets,
                       .packed = packed};
    for (std::uint16_t number = 1; number <= kLastSpace; ++number) {
      v1::Space& space = described.spaces.emplace_back();
      space.set_number(number);
      space.set_name("s" + std::to_string(number));
      if (number == kTtlSpace) space.set_default_ttl_millis(0);
    }
    std::vector<BucketId> buckets(kBuckets);
    for (std::uint32_t number = 0; number < kBuckets; ++number) buckets[number].number = number;
    manifest = WriteBackup(store, runtime, described, Expected(), buckets, 3).value();
    manifest.replay = plan;
  }

  Records Expected(const PlaceSet& places = PlaceSet::All()) const {
    Records records;
    for (const auto& [name, content] : model) {
      const auto& [value, owner, space, key] = name;
      if (!places.Covers(PlacesOf(RoutingValue(value), kBuckets))) continue;
      records[store::DataKey(RoutingValue(value), kBuckets, SpaceId(space), key, owner)] = content;
    }
    return records;
  }

  MemoryObjectStore::Objects objects;
  MemoryObjectStore store{objects};
  FakeRuntime runtime;
  std::map<std::tuple<std::uint64_t, std::optional<std::string>, std::uint16_t, std::string>,
           std::string>
      model;
  std::map<ShardUid, std::uint64_t> indexes;
  v1::Segment segment;
  std::shared_ptr<ReplayPlan> plan = std::make_shared<ReplayPlan>();
  Manifest manifest;
};

}  // namespace etalon::backup
