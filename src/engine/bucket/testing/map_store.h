// For tests: a store in a map, whose writes and reads can be counted and made to fail.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/store/store.h"
#include "engine/store/testing/map_iterator.h"

namespace etalon::bucket::testing {

using Map = std::map<std::string, std::string>;

class MapSnapshot final : public store::Snapshot {
 public:
  explicit MapSnapshot(std::shared_ptr<const Map> map) : map_(std::move(map)) {}
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    const auto it = map_->find(std::string(key));
    if (it == map_->end()) return std::optional<std::string>();
    return std::optional<std::string>(it->second);
  }
  std::unique_ptr<store::Iterator> NewIterator(std::string_view begin,
                                               std::string_view end) const override {
    return std::make_unique<store::MapIterator>(map_,
                                                store::Walk{std::string(begin), std::string(end)});
  }
  std::unique_ptr<store::Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                                  store::ReadMode mode) const override {
    return std::make_unique<store::MapIterator>(
        map_, store::Walk{std::string(begin), std::string(end), mode, /*reverse=*/true});
  }

 private:
  std::shared_ptr<const Map> map_;
};

class MapStore final : public store::Store {
 public:
  Status Write(store::Batch&& batch) override {
    if (failing.contains(++attempts)) return ResourceExhausted("full", Reason::kDiskFull);
    ++writes;
    tables.insert(tables.end(), batch.tables().begin(), batch.tables().end());
    for (store::Batch::Op& op : batch.Take()) {
      switch (op.kind) {
        case store::Batch::Kind::kPut:
          map[op.key] = op.value;
          break;
        case store::Batch::Kind::kDelete:
          map.erase(op.key);
          break;
        case store::Batch::Kind::kDeleteRange:
          map.erase(map.lower_bound(op.key), map.lower_bound(op.value));
          break;
      }
    }
    return OkStatus();
  }
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    ++reads;
    if (fail_reads) return DataLoss("bad block");
    const auto it = map.find(std::string(key));
    if (it == map.end()) return std::optional<std::string>();
    return std::optional<std::string>(it->second);
  }
  std::unique_ptr<store::Snapshot> NewSnapshot() const override {
    return std::make_unique<MapSnapshot>(std::make_shared<const Map>(map));
  }
  void Checkpoint(Done) override {}
  std::uint64_t ApproximateBytes(std::string_view, std::string_view) const override { return 0; }
  Status Health() const override { return OkStatus(); }

  Map map;
  std::vector<store::TableRef> tables;  // Their records are not in the map.
  int attempts = 0;                     // of Write
  std::set<int> failing;                // which of them fail
  bool fail_reads = false;
  int writes = 0;
  mutable int reads = 0;
};

}  // namespace etalon::bucket::testing
