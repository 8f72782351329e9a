// A location with the backups of a collection of two buckets, for unit tests.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/repository/retention.h"
#include "backup/repository/states.h"
#include "backup/repository/verify.h"
#include "backup/testing/backups.h"
#include "backup/testing/fake_runtime.h"
#include "backup/testing/memory_object_store.h"
#include "engine/store/keys.h"

namespace etalon::backup {

inline constexpr CollectionId kOrders{0xabc};

inline std::vector<BucketId> TwoBuckets() { return {{0, 0}, {0, 1}}; }

// Bucket 0 is the same in every backup, and bucket 1 has `value`.
inline Records RecordsWith(const std::string& value) {
  return {{store::DataKey(RoutingValue(0), 2, SpaceId(1), "k"), "constant"},
          {store::DataKey(RoutingValue(1), 2, SpaceId(1), "k"), value}};
}

struct Repository {
  Manifest Template() const {
    Manifest manifest{.label = label,
                      .collection = collection,
                      .deployment = deployment,
                      .collection_name = name,
                      .started_millis = runtime.UnixMillis(),
                      .bucket_count = 2,
                      .packed = packed};
    manifest.spaces.emplace_back().set_number(1);
    return manifest;
  }
  Result<Manifest> TryWrite(ObjectStore& client, const std::string& value) {
    runtime.Sleep(std::chrono::minutes(1));
    return WriteBackup(client, runtime, Template(), RecordsWith(value), TwoBuckets(), 10, checks);
  }
  Manifest Write(const std::string& value) { return TryWrite(store, value).value(); }
  // It lacks bucket 1.
  Manifest WritePartial() {
    runtime.Sleep(std::chrono::minutes(1));
    Manifest manifest = Template();
    manifest.gaps.missing = {1};
    return WriteBackup(store, runtime, manifest, RecordsWith(""), {{0, 0}}, 10).value();
  }
  Result<Deletion> Delete(const std::vector<std::string>& ids) {
    return DeleteBackups(store, runtime, collection, ids);
  }
  std::string PathOfBucket(const Manifest& manifest, std::size_t bucket) {
    return Layout(collection)
        .PathOf(BucketsOf(ReadIndex(store, manifest).value())[bucket].files[0]);
  }
  std::vector<std::string> Expire(const Manifest& newest, std::uint32_t keep_last) {
    return ApplyRetention(store, runtime, newest, {.keep_last = keep_last}).value().backups;
  }
  std::vector<ListedBackup> List() {
    std::vector<ListedBackup> backups = ListBackups(store).value();
    EXPECT_TRUE(ReadStates(store, runtime.UnixMillis(), &backups).ok());
    return backups;
  }
  std::uint64_t CountDamaged(const Manifest& manifest) {
    return VerifyBackup(store, runtime, manifest).value().damaged_files;
  }
  // Returns their IDs.
  std::vector<std::string> ExpectListedBackupsAreWhole() {
    std::vector<std::string> ids;
    const std::vector<ListedBackup> backups = ListBackups(store).value();
    for (const ListedBackup& backup : backups) {
      const Result<Verification> verified = VerifyBackup(store, runtime, backup.manifest.value());
      EXPECT_THAT(verified.ok() ? verified->problems : std::vector{verified.status().message()},
                  ::testing::IsEmpty());
      ids.push_back(backup.id);
    }
    return ids;
  }

  MemoryObjectStore::Objects objects;
  MemoryObjectStore store{objects};
  FakeRuntime runtime;
  CollectionId collection = kOrders;
  std::uint64_t deployment = 1;
  std::string name = "orders";
  std::string label = "schedule";
  bool packed = false;
  Checks checks;
};

// Returns a hook that runs `at[n]` before operation n, and counts the operations.
inline MemoryObjectStore::Hook Before(int* count, std::map<int, std::function<Status()>> at) {
  return [count, at = std::move(at)](std::string_view, const std::string&) {
    const auto found = at.find((*count)++);
    return found == at.end() ? OkStatus() : found->second();
  };
}

}  // namespace etalon::backup
