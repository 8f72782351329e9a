#include "engine/bucket/changes.h"

namespace etalon::bucket {

void Changes::Index() {
  const auto& ops = batch_.ops();
  for (; indexed_ < ops.size(); ++indexed_) {
    if (ops[indexed_].kind == store::Batch::Kind::kDeleteRange) {
      const store::Batch::Op& range = ops[indexed_];
      if (range.key < range.value) deleted_.Add(range.key, range.value);
      continue;
    }
    const auto position = static_cast<std::uint32_t>(indexed_);
    index_.erase(position);  // an earlier change of the same key
    index_.insert(position);
  }
}

std::optional<std::string_view> Changes::EndOfDeletedRange(std::string_view key) {
  Index();
  const auto range = deleted_.Containing(key);
  if (!range) return std::nullopt;
  return range->end;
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
  deleted_ = {};
  sorted_ = 0;
  index_.clear();
  batch_.clear();
  indexed_ = 0;
}

}  // namespace etalon::bucket
