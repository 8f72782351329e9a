// A store as it should be: a plain map, and random histories for both.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/random.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "engine/store/testing/harness.h"
#include "engine/store/walk.h"
#include "gtest/gtest.h"

namespace etalon::store {

using Model = std::map<std::string, std::string>;

inline void Apply(const Batch& batch, Model* model) {
  for (const Batch::Op& op : batch.ops()) {
    switch (op.kind) {
      case Batch::Kind::kPut:
        (*model)[op.key] = op.value;
        break;
      case Batch::Kind::kDelete:
        model->erase(op.key);
        break;
      case Batch::Kind::kDeleteRange:
        model->erase(model->lower_bound(op.key), model->lower_bound(op.value));
        break;
    }
  }
}

// A key among the records of one sharding key. The keys ascend with `number`.
inline std::string JobKey(std::uint64_t number, std::uint64_t queue = 0) {
  return DataKey(RoutingValue(queue), 3000, SpaceId(1), std::to_string(1'000'000 + number),
                 "queue");
}

inline std::unique_ptr<Iterator> Iterate(const Snapshot& snapshot, const Walk& walk) {
  return walk.reverse ? snapshot.IterateReverse(walk.begin, walk.end, walk.mode)
                      : snapshot.Iterate(walk.begin, walk.end, walk.mode);
}

// Expects the records of [begin, end) next, or the first `limit` of them. Only in mode kCached may
// the iterator fail instead.
inline void ExpectRecords(Iterator& it, const Model& model, const Walk& walk, std::uint64_t limit) {
  auto first = model.lower_bound(walk.begin);
  auto last = model.lower_bound(std::max(walk.begin, walk.end));
  for (; it.Valid(); it.Next()) {
    ASSERT_TRUE(first != last) << "a surplus record";
    const auto& [key, value] = walk.reverse ? *--last : *first++;
    ASSERT_EQ(it.key(), key);
    ASSERT_TRUE(it.value() == value);
    if (--limit == 0) return;
  }
  if (walk.mode == ReadMode::kCached && IsWouldBlock(it.status())) return;
  ASSERT_TRUE(it.status().ok()) << it.status().ToString();
  ASSERT_TRUE(first == last) << "a record is missing";
}

// Reads and seeks in a random range, direction and mode. `key` draws keys, which are not empty.
inline void ExpectRandomWalk(const Snapshot& snapshot, const Model& model, Random& random,
                             const auto& key) {
  Walk walk{key(), key(), static_cast<ReadMode>(random.Below(3)), random.Chance(1, 2)};
  if (walk.end < walk.begin && random.Chance(9, 10)) std::swap(walk.begin, walk.end);
  if (random.Chance(1, 10)) walk.begin.clear();
  const auto it = Iterate(snapshot, walk);
  ExpectRecords(*it, model, walk, random.Between(1, 100));
  for (int seeks = 0; seeks < 3; ++seeks) {
    const bool own = it->Valid() && random.Chance(1, 4);
    const std::string target = own ? std::string(it->key()) : key();
    it->Seek(own ? it->key() : std::string_view(target));
    Walk rest = walk;
    if (walk.reverse) {
      rest.end = std::min(walk.end, target);
    } else {
      rest.begin = std::max(walk.begin, target);
    }
    ExpectRecords(*it, model, rest, random.Between(1, 20));
  }
}

// All of [begin, end) as an iterator shows it; a read error fails the test.
inline Model Dump(const Snapshot& snapshot, std::string_view begin = "",
                  std::string_view end = "") {
  Model out;
  std::string last;
  const auto it = snapshot.NewIterator(begin, end);
  for (; it->Valid(); it->Next()) {
    EXPECT_TRUE(out.empty() || last < it->key()) << "out of order";
    last = std::string(it->key());
    out.emplace(last, it->value());
  }
  EXPECT_TRUE(it->status().ok()) << it->status().ToString();
  return out;
}

inline Model Dump(const Store& store) { return Dump(*store.NewSnapshot()); }

// A write as an owner does it: refused for a busy disk, the same batch is tried again.
inline void MustWrite(Harness& harness, Store& store, Batch batch) {
  Random random(0);
  Status status = store.Write(std::move(batch));
  while (status.reason() == Reason::kOverloaded) {
    harness.Idle(random);
    status =
        store.Write(std::move(batch));  // NOLINT(bugprone-use-after-move): unchanged on failure
  }
  ASSERT_TRUE(status.ok()) << status.ToString();
}

// A random short key: 125 of them, so that operations meet.
inline std::string RandomKey(Random& random) {
  std::string key;
  const std::uint64_t length = random.Between(1, 3);
  for (std::uint64_t i = 0; i < length; ++i) {
    key.push_back(
        "\x01"
        "aA\x7f\xff"[random.Below(5)]);
  }
  return key;
}

inline Batch RandomBatch(Random& random) {
  Batch batch;
  for (std::uint64_t left = random.Between(1, 8); left > 0; --left) {
    const std::uint64_t dice = random.Below(10);
    if (dice < 6) {
      const std::uint64_t size = random.Chance(1, 200) ? 400'000 : random.Below(200);
      batch.Put(RandomKey(random), std::string(size, static_cast<char>(random.Next())));
    } else if (dice < 8) {
      batch.Delete(RandomKey(random));
    } else {
      batch.DeleteRange(RandomKey(random), RandomKey(random));
    }
  }
  return batch;
}

// Where an owner keeps the index of what it applied: beyond the range deletes of RandomBatch.
inline const std::string kIndexKey("\x00index", 6);

inline std::string EncodeIndex(std::uint64_t index) {
  std::string out;
  PutBe64(&out, index);
  return out;
}

inline std::uint64_t IndexOf(const Model& model) {
  const auto it = model.find(kIndexKey);
  std::uint64_t index = 0;
  if (it == model.end()) return 0;
  std::string_view in = it->second;
  EXPECT_TRUE(GetBe64(&in, &index));
  return index;
}

}  // namespace etalon::store
