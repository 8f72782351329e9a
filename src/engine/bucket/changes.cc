#include "engine/bucket/changes.h"

#include <algorithm>

namespace etalon::bucket {

void Changes::Index() {
  const auto& ops = batch_.ops();
  for (; indexed_ < ops.size(); ++indexed_) {
    if (ops[indexed_].kind == store::Batch::Kind::kDeleteRange) {
      AddDeletedRange(ops[indexed_].key, ops[indexed_].value);
      continue;
    }
    const auto position = static_cast<std::uint32_t>(indexed_);
    index_.erase(position);  // an earlier change of the same key
    index_.insert(position);
  }
}

void Changes::AddDeletedRange(std::string begin, std::string end) {
  for (auto it = deleted_.lower_bound(begin); it != deleted_.end() && it->second <= end;
       it = deleted_.erase(it)) {
    begin = std::min(begin, it->second);
    end = std::max(end, it->first);
  }
  deleted_.emplace(std::move(end), std::move(begin));
}

std::optional<std::string_view> Changes::EndOfDeletedRange(std::string_view key) {
  Index();
  const auto range = deleted_.upper_bound(key);
  if (range == deleted_.end() || key < range->second) return std::nullopt;
  return range->first;
}

const store::Batch::Op* Changes::Find(std::string_view key) {
  static const store::Batch::Op kInDeletedRange{store::Batch::Kind::kDelete, {}, {}};
  Index();
  if (EndOfDeletedRange(key) && FirstPutFrom(key) != key) return &kInDeletedRange;
  const auto found = index_.find(key);
  return found == index_.end() ? nullptr : &batch_.ops()[*found];
}

std::optional<std::string_view> Changes::FirstPutFrom(std::string_view key) {
  const auto& ops = batch_.ops();
  for (; sorted_ < ops.size(); ++sorted_) {
    if (ops[sorted_].kind == store::Batch::Kind::kPut) {
      puts_.insert(ops[sorted_].key);
    } else if (ops[sorted_].kind == store::Batch::Kind::kDeleteRange) {
      puts_.erase(puts_.lower_bound(ops[sorted_].key), puts_.lower_bound(ops[sorted_].value));
    } else {
      puts_.erase(ops[sorted_].key);
    }
  }
  const auto found = puts_.lower_bound(key);
  if (found == puts_.end()) return std::nullopt;
  return *found;
}

void Changes::Written() {
  puts_.clear();
  deleted_.clear();
  sorted_ = 0;
  index_.clear();
  batch_.clear();
  indexed_ = 0;
}

}  // namespace etalon::bucket
