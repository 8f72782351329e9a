// An ordered map whose copies are free: copies share what is equal, and a change copies only the
// path to it.
//
// A B+ tree of wide nodes. Beside each pointer to a record stand the first bytes of its key, so a
// search reads few records, and a change that no copy shares is made in place.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace etalon::store {

// Copies are independent of each other. Threads: one changes, copies and destroys a map and all of
// its copies; others may read one that stays as it is.
class PersistentMap {
 public:
  PersistentMap() = default;
  // `*retained` includes the bytes of the nodes that a change of this map has replaced, for as long
  // as a copy keeps them.
  explicit PersistentMap(std::shared_ptr<std::uint64_t> retained)
      : retained_(std::move(retained)) {}
  PersistentMap(const PersistentMap& other);
  PersistentMap(PersistentMap&& other) noexcept
      : root_(std::exchange(other.root_, nullptr)), retained_(std::move(other.retained_)) {}
  PersistentMap& operator=(PersistentMap other) noexcept {
    std::swap(root_, other.root_);
    std::swap(retained_, other.retained_);
    return *this;
  }
  ~PersistentMap();

  // A key with its value, or with a tombstone: then the owner's map says that there is no such key,
  // whatever the map below it says. One block of memory, shared by the copies.
  class Record {
   public:
    std::string_view key() const { return {bytes(), key_size_}; }
    std::string_view value() const { return {bytes() + key_size_, value_size_}; }
    bool tombstone() const { return tombstone_; }

   private:
    friend class PersistentMap;
    Record(std::string_view key, std::string_view value, bool tombstone)
        : key_size_(static_cast<std::uint32_t>(key.size())),
          value_size_(static_cast<std::uint32_t>(value.size())),
          tombstone_(tombstone) {}
    const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }

    std::uint32_t references_ = 1;
    const std::uint32_t key_size_;
    const std::uint32_t value_size_;
    const bool tombstone_;
    // The bytes of key and value follow.
  };

  bool empty() const { return root_ == nullptr; }
  // The number of records that are no tombstones.
  std::uint64_t values() const { return empty() ? 0 : root_->totals.values; }

  void Put(std::string_view key, std::string_view value) { Insert(NewRecord(key, value, false)); }
  void PutTombstone(std::string_view key) { Insert(NewRecord(key, {}, true)); }
  void Erase(std::string_view key);
  // [begin, end)
  void EraseRange(std::string_view begin, std::string_view end);

  // Has the memory read that changes of these keys will look at: for all of them at the same time,
  // where each change by itself waits several times.
  void ReadAhead(std::span<const std::string_view> keys) const;

  // Null when absent. Good until the next change of this map.
  const Record* Find(std::string_view key) const;
  // The same for the first record after `key`.
  const Record* FindAfter(std::string_view key, bool or_equal) const;
  // Bytes of keys and values in [begin, end); an empty `end` means no end.
  std::uint64_t Bytes(std::string_view begin, std::string_view end) const;

 private:
  static constexpr std::size_t kSlots = 32;

  struct Totals {
    std::uint64_t bytes = 0;   // Of keys and values.
    std::uint64_t values = 0;  // Records that are no tombstones.

    void operator+=(const Totals& other) {
      bytes += other.bytes;
      values += other.values;
    }
    void operator-=(const Totals& other) {
      bytes -= other.bytes;
      values -= other.values;
    }
  };
  struct Node;
  struct Slot {
    std::uint64_t prefix;  // of the key of `record`
    Record* record;        // in a leaf its own; elsewhere the first one below `child`
    Node* child;           // null in a leaf
  };
  struct Node {
    std::uint32_t references = 1;
    std::uint32_t size = 0;
    bool leaf = true;
    Totals totals;            // Of the records below.
    Slot slots[kSlots] = {};  // `size` of them, by key; never all between two changes
    std::shared_ptr<std::uint64_t> counted_in;  // Set once the node has been replaced.
  };
  struct Key;

  static Record* NewRecord(std::string_view key, std::string_view value, bool tombstone);
  static Totals TotalsOf(const Record& record);
  static Totals TotalsOf(const Slot& slot);
  static void Retain(const Slot& slot);
  static void Release(const Slot& slot);
  static void Release(Node* node);
  void Own(Node** node);

  static int Compare(const Slot& slot, const Key& key);
  static std::span<const Slot> WithPrefix(const Node& node, const Key& key);
  static std::size_t LowerBound(const Node& node, const Key& key);
  static std::size_t ChildFor(const Node& node, const Key& key);

  static Slot SlotOf(Node* child);
  static void InsertSlot(Node* node, std::size_t at, const Slot& slot);
  static void RemoveSlots(Node* node, std::size_t from, std::size_t to);
  static Node* Split(Node* node, std::size_t keep);
  void Join(Node* node, std::size_t at);

  void Insert(Record* record);
  Node* Insert(Node* node, Record* record, const Key& key);
  void EraseRange(Node* node, const Key& begin, const Key& end);
  void EraseInChild(Node* node, std::size_t at, const Key& begin, const Key& end);
  std::uint64_t BytesBelow(std::string_view key) const;

  Node* root_ = nullptr;
  std::shared_ptr<std::uint64_t> retained_;  // Copies do not inherit it.

 public:
  // Walks a map that stays as it is; whoever wants to change it meanwhile walks a copy.
  class Cursor {
   public:
    explicit Cursor(const PersistentMap& map) : root_(map.root_) {}

    // To the first key at or after `key`. A new cursor stands nowhere.
    void Seek(std::string_view key);
    // To the last key before `key`.
    void SeekBefore(std::string_view key);
    bool Valid() const { return !path_.empty(); }
    std::string_view key() const { return record().key(); }
    std::string_view value() const { return record().value(); }
    bool tombstone() const { return record().tombstone(); }
    void Next();
    void Prev();
    // If it stands on a tombstone, goes on to the nearest value, in logarithmic time.
    void SkipTombstones(bool reverse);

   private:
    struct Step {
      const Node* node;
      std::size_t at;
    };

    const Record& record() const { return *path_.back().node->slots[path_.back().at].record; }
    void Descend(std::string_view key);
    void Settle();

    const Node* root_;
    std::vector<Step> path_;  // from the root to the leaf
  };
};

}  // namespace etalon::store
