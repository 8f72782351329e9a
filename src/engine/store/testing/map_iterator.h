// For tests: an iterator over a plain map.
#pragma once

#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/store/store.h"
#include "engine/store/walk.h"

namespace etalon::store {

class MapIterator final : public Iterator {
 public:
  using Map = std::map<std::string, std::string>;

  MapIterator(std::shared_ptr<const Map> map, Walk walk)
      : map_(std::move(map)), walk_(std::move(walk)), position_(map_->lower_bound(walk_.start())) {}

  bool Valid() const override {
    return position_ != (walk_.reverse ? map_->begin() : map_->end()) && !walk_.EndsBefore(key());
  }
  std::string_view key() const override { return record().first; }
  std::string_view value() const override { return record().second; }
  void Next() override { std::advance(position_, walk_.reverse ? -1 : 1); }
  void Seek(std::string_view key) override {
    position_ = map_->lower_bound(std::string(walk_.Clamp(key)));
  }
  Status status() const override { return OkStatus(); }

 private:
  const Map::value_type& record() const { return *std::prev(position_, walk_.reverse ? 1 : 0); }

  const std::shared_ptr<const Map> map_;
  const Walk walk_;
  Map::const_iterator position_;
};

}  // namespace etalon::store
