#include "engine/store/persistent_map.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <string>

namespace etalon::store {
namespace {
constexpr std::size_t kCacheLine = 64;
}  // namespace

// A key to look for. The prefix is its first eight bytes, with zeros after a shorter one: a number
// that is never greater than that of a greater key.
struct PersistentMap::Key {
  explicit Key(std::string_view key) : text(key) {
    if (key.size() >= sizeof(prefix)) {
      std::memcpy(&prefix, key.data(), sizeof(prefix));
    } else {
      key.copy(reinterpret_cast<char*>(&prefix), key.size());
    }
    if constexpr (std::endian::native == std::endian::little) prefix = std::byteswap(prefix);
  }
  std::string_view text;
  std::uint64_t prefix = 0;
};

// ---- memory

PersistentMap::Record* PersistentMap::NewRecord(std::string_view key, std::string_view value,
                                                bool tombstone) {
  void* memory = ::operator new(sizeof(Record) + key.size() + value.size());
  auto* record = new (memory) Record(key, value, tombstone);
  char* bytes = reinterpret_cast<char*>(record + 1);
  key.copy(bytes, key.size());
  value.copy(bytes + key.size(), value.size());
  return record;
}

PersistentMap::Totals PersistentMap::TotalsOf(const Record& record) {
  return {std::uint64_t{record.key_size_} + record.value_size_, record.tombstone_ ? 0U : 1U};
}

PersistentMap::Totals PersistentMap::TotalsOf(const Slot& slot) {
  return slot.child == nullptr ? TotalsOf(*slot.record) : slot.child->totals;
}

void PersistentMap::Retain(const Slot& slot) {
  ++(slot.child == nullptr ? slot.record->references_ : slot.child->references);
}

void PersistentMap::Release(const Slot& slot) {
  if (slot.child != nullptr) return Release(slot.child);
  if (--slot.record->references_ == 0) ::operator delete(slot.record);
}

void PersistentMap::Release(Node* node) {
  if (node == nullptr || --node->references > 0) return;
  for (std::size_t i = 0; i < node->size; ++i) Release(node->slots[i]);
  if (node->counted_in) *node->counted_in -= sizeof(Node);
  delete node;
}

// A node that others see too is copied before it is changed.
void PersistentMap::Own(Node** node) {
  if ((*node)->references == 1) return;
  auto* copy = new Node(**node);
  copy->references = 1;
  copy->counted_in.reset();
  if (retained_ && !(*node)->counted_in) {
    (*node)->counted_in = retained_;
    *retained_ += sizeof(Node);
  }
  for (std::size_t i = 0; i < copy->size; ++i) Retain(copy->slots[i]);
  --(*node)->references;
  *node = copy;
}

PersistentMap::PersistentMap(const PersistentMap& other) : root_(other.root_) {
  if (root_ != nullptr) ++root_->references;
}

PersistentMap::~PersistentMap() { Release(root_); }

// ---- search

int PersistentMap::Compare(const Slot& slot, const Key& key) {
  if (slot.prefix != key.prefix) return slot.prefix < key.prefix ? -1 : 1;
  return slot.record->key().compare(key.text);
}

// The slots that only their records tell from `key`; without any, the place for it. They are
// counted: a processor guesses half of the steps of a binary search wrong.
std::span<const PersistentMap::Slot> PersistentMap::WithPrefix(const Node& node, const Key& key) {
  constexpr std::size_t kGroup = 4;
  std::size_t groups = 0;
  for (std::size_t i = kGroup - 1; i < node.size; i += kGroup) {
    groups += node.slots[i].prefix < key.prefix;
  }
  std::size_t from = groups * kGroup;
  const std::size_t end = std::min<std::size_t>(from + kGroup - 1, node.size);
  for (std::size_t i = from; i < end; ++i) from += node.slots[i].prefix < key.prefix;
  std::size_t to = from;
  while (to < node.size && node.slots[to].prefix == key.prefix) ++to;
  return {node.slots + from, node.slots + to};
}

// The first slot that is not below `key`.
std::size_t PersistentMap::LowerBound(const Node& node, const Key& key) {
  const auto same = WithPrefix(node, key);
  const Slot* found =
      std::partition_point(same.data(), same.data() + same.size(),
                           [&key](const Slot& slot) { return Compare(slot, key) < 0; });
  return static_cast<std::size_t>(found - node.slots);
}

// The child that has `key`, or would have it.
std::size_t PersistentMap::ChildFor(const Node& node, const Key& key) {
  const std::size_t at = LowerBound(node, key);
  const bool begins_with_it = at < node.size && Compare(node.slots[at], key) == 0;
  return begins_with_it || at == 0 ? at : at - 1;
}

const PersistentMap::Record* PersistentMap::Find(std::string_view key) const {
  if (root_ == nullptr) return nullptr;
  const Key wanted(key);
  const Node* node = root_;
  while (!node->leaf) node = node->slots[ChildFor(*node, wanted)].child;
  const std::size_t at = LowerBound(*node, wanted);
  const bool found = at < node->size && Compare(node->slots[at], wanted) == 0;
  return found ? node->slots[at].record : nullptr;
}

const PersistentMap::Record* PersistentMap::FindAfter(std::string_view key, bool or_equal) const {
  const Key wanted(key);
  const Record* found = nullptr;
  for (const Node* node = root_; node != nullptr;) {
    std::size_t at = LowerBound(*node, wanted);
    if (!or_equal && at < node->size && Compare(node->slots[at], wanted) == 0) ++at;
    if (at < node->size) found = node->slots[at].record;
    node = at == 0 ? nullptr : node->slots[at - 1].child;
  }
  return found;
}

void PersistentMap::ReadAhead(std::span<const std::string_view> keys) const {
  if (root_ == nullptr) return;
  std::vector<std::pair<const Node*, Key>> paths;
  paths.reserve(keys.size());
  for (const std::string_view key : keys) paths.emplace_back(root_, key);
  while (!paths.empty() && !paths.front().first->leaf) {  // all leaves are equally deep
    for (auto& [node, key] : paths) {
      node = node->slots[ChildFor(*node, key)].child;
      const char* bytes = reinterpret_cast<const char*>(node);
      for (std::size_t at = 0; at < sizeof(Node); at += kCacheLine) __builtin_prefetch(bytes + at);
    }
  }
  for (const auto& [leaf, key] : paths) {
    for (const Slot& slot : WithPrefix(*leaf, key)) __builtin_prefetch(slot.record);
  }
}

std::uint64_t PersistentMap::BytesBelow(std::string_view key) const {
  const Key end(key);
  std::uint64_t bytes = 0;
  for (const Node* node = root_; node != nullptr;) {
    const std::size_t at = node->leaf ? LowerBound(*node, end) : ChildFor(*node, end);
    for (std::size_t i = 0; i < at; ++i) bytes += TotalsOf(node->slots[i]).bytes;
    node = node->leaf ? nullptr : node->slots[at].child;
  }
  return bytes;
}

std::uint64_t PersistentMap::Bytes(std::string_view begin, std::string_view end) const {
  if (root_ == nullptr) return 0;
  const std::uint64_t below_end = end.empty() ? root_->totals.bytes : BytesBelow(end);
  const std::uint64_t below_begin = BytesBelow(begin);
  return below_end > below_begin ? below_end - below_begin : 0;
}

// ---- changes; every node that they are given is this map's alone

PersistentMap::Slot PersistentMap::SlotOf(Node* child) {
  return {child->slots[0].prefix, child->slots[0].record, child};
}

void PersistentMap::InsertSlot(Node* node, std::size_t at, const Slot& slot) {
  std::copy_backward(node->slots + at, node->slots + node->size, node->slots + node->size + 1);
  node->slots[at] = slot;
  ++node->size;
  node->totals += TotalsOf(slot);
}

void PersistentMap::RemoveSlots(Node* node, std::size_t from, std::size_t to) {
  for (std::size_t i = from; i < to; ++i) {
    node->totals -= TotalsOf(node->slots[i]);
    Release(node->slots[i]);
  }
  std::copy(node->slots + to, node->slots + node->size, node->slots + from);
  node->size -= static_cast<std::uint32_t>(to - from);
}

// Moves all but the first `keep` slots to a new node.
PersistentMap::Node* PersistentMap::Split(Node* node, std::size_t keep) {
  auto* rest = new Node;
  rest->leaf = node->leaf;
  for (std::size_t i = keep; i < node->size; ++i) InsertSlot(rest, i - keep, node->slots[i]);
  node->size = static_cast<std::uint32_t>(keep);
  node->totals -= rest->totals;
  return rest;
}

// Makes one of the children `at` and `at` + 1 if they are small, so that a map that shrinks gives
// its memory back.
void PersistentMap::Join(Node* node, std::size_t at) {
  if (node->leaf || at + 1 >= node->size) return;
  const Node& right = *node->slots[at + 1].child;
  if (node->slots[at].child->size + right.size > kSlots / 2) return;
  Own(&node->slots[at].child);
  Node* left = node->slots[at].child;
  for (std::size_t i = 0; i < right.size; ++i) {
    Retain(right.slots[i]);
    InsertSlot(left, left->size, right.slots[i]);
  }
  node->totals += right.totals;
  RemoveSlots(node, at + 1, at + 2);
}

void PersistentMap::Insert(Record* record) {
  if (root_ == nullptr) root_ = new Node;
  Own(&root_);
  Node* right = Insert(root_, record, Key(record->key()));
  if (right == nullptr) return;
  auto* top = new Node;
  top->leaf = false;
  InsertSlot(top, 0, SlotOf(root_));
  InsertSlot(top, 1, SlotOf(right));
  root_ = top;
}

// Returns what is to follow `node` if that became too full, or null.
PersistentMap::Node* PersistentMap::Insert(Node* node, Record* record, const Key& key) {
  std::size_t at = 0;
  if (node->leaf) {
    at = LowerBound(*node, key);
    if (at < node->size && Compare(node->slots[at], key) == 0) {
      node->totals += TotalsOf(*record);
      node->totals -= TotalsOf(node->slots[at]);
      Release(node->slots[at]);
      node->slots[at].record = record;
      return nullptr;
    }
    InsertSlot(node, at, {key.prefix, record, nullptr});
  } else {
    at = ChildFor(*node, key);
    Slot& slot = node->slots[at];
    Own(&slot.child);
    node->totals -= slot.child->totals;
    Node* right = Insert(slot.child, record, key);
    node->totals += slot.child->totals;
    slot = SlotOf(slot.child);
    if (right == nullptr) return nullptr;
    InsertSlot(node, ++at, SlotOf(right));
  }
  if (node->size < kSlots) return nullptr;
  // Keys that come in their order leave full nodes behind them.
  return Split(node, at + 1 == kSlots ? at : kSlots / 2);
}

void PersistentMap::Erase(std::string_view key) {
  std::string end(key);
  end.push_back('\0');
  EraseRange(key, end);
}

void PersistentMap::EraseRange(std::string_view begin, std::string_view end) {
  const Record* first = FindAfter(begin, /*or_equal=*/true);
  if (first == nullptr || first->key() >= end) return;  // nothing to copy a path for
  Own(&root_);
  EraseRange(root_, Key(begin), Key(end));
  while (!root_->leaf && root_->size == 1) {
    Node* only = root_->slots[0].child;
    ++only->references;
    Release(std::exchange(root_, only));
  }
  if (root_->size == 0) Release(std::exchange(root_, nullptr));
}

// May leave `node` empty.
void PersistentMap::EraseRange(Node* node, const Key& begin, const Key& end) {
  const std::size_t from = LowerBound(*node, begin);
  std::size_t to = LowerBound(*node, end);
  if (!node->leaf) {
    // The child before `from` may reach into the range, the last one before `to` beyond it.
    if (from > 0) EraseInChild(node, from - 1, begin, end);
    if (from < to) {
      EraseInChild(node, to - 1, begin, end);
      if (node->slots[to - 1].child->size > 0) --to;
    }
  }
  RemoveSlots(node, from, to);
  for (std::size_t at = from + 1; at-- > (from < 2 ? 0 : from - 2);) Join(node, at);
}

void PersistentMap::EraseInChild(Node* node, std::size_t at, const Key& begin, const Key& end) {
  Slot& slot = node->slots[at];
  Own(&slot.child);
  node->totals -= slot.child->totals;
  EraseRange(slot.child, begin, end);
  node->totals += slot.child->totals;
  if (slot.child->size > 0) slot = SlotOf(slot.child);
}

// ---- cursor

void PersistentMap::Cursor::Descend(std::string_view key) {
  constexpr std::size_t kUsualDepth = 6;
  path_.clear();
  if (root_ != nullptr) path_.reserve(kUsualDepth);
  const Key wanted(key);
  for (const Node* node = root_; node != nullptr;) {
    path_.push_back({node, node->leaf ? LowerBound(*node, wanted) : ChildFor(*node, wanted)});
    node = node->leaf ? nullptr : node->slots[path_.back().at].child;
  }
}

void PersistentMap::Cursor::Seek(std::string_view key) {
  Descend(key);
  Settle();
}

void PersistentMap::Cursor::SeekBefore(std::string_view key) {
  Descend(key);
  Prev();
}

void PersistentMap::Cursor::Prev() {
  while (!path_.empty() && path_.back().at == 0) path_.pop_back();
  if (path_.empty()) return;
  --path_.back().at;
  while (const Node* child = path_.back().node->slots[path_.back().at].child) {
    path_.push_back({child, child->size - 1});
  }
}

void PersistentMap::Cursor::SkipTombstones(bool reverse) {
  while (!path_.empty()) {
    const auto [node, at] = path_.back();
    // A step back from the first slot wraps around, and so ends the node too.
    if (at >= node->size || node->totals.values == 0) {
      path_.pop_back();
      if (path_.empty()) return;
    } else if (const Slot& slot = node->slots[at]; TotalsOf(slot).values > 0) {
      if (node->leaf) return;
      path_.push_back({slot.child, reverse ? slot.child->size - 1 : 0});
      continue;
    }
    reverse ? --path_.back().at : ++path_.back().at;
  }
}

void PersistentMap::Cursor::Next() {
  ++path_.back().at;
  Settle();
}

// From the end of a node to the first record after it.
void PersistentMap::Cursor::Settle() {
  while (!path_.empty() && path_.back().at == path_.back().node->size) {
    path_.pop_back();
    if (!path_.empty()) ++path_.back().at;
  }
  while (!path_.empty() && !path_.back().node->leaf) {
    const Node* node = path_.back().node->slots[path_.back().at].child;
    path_.push_back({node, 0});
    // Records lie in the order in which they came, not in that of their keys.
    for (std::size_t i = 0; node->leaf && i < node->size; ++i) {
      __builtin_prefetch(node->slots[i].record);
    }
  }
}

}  // namespace etalon::store
