// What entries changed and the store does not hold yet: one batch, and whom to tell after it is
// written.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "engine/store/batch.h"
#include "engine/store/delta/range_set.h"

namespace etalon::bucket {

// One call of the Observer to come. A control command ends the write, so the state that a call
// finds is the one of its own entry.
struct Event {
  enum class Kind : unsigned char {
    kRow,
    kRebase,
    kOpened,
    kDataKey,
    kDataRange,
    kExpiring,
    kTopology,
    kChecksum,
    kJournaled,
    kMarker,
  };
  Kind kind;
  std::uint32_t bucket = 0;  // kRow, kDataKey, kDataRange, kExpiring
  TransferId transfer = {};  // kOpened
  std::string text = {};     // kDataKey: the store key; kDataRange: its begin; kMarker: serialized
  std::string end = {};      // kDataRange
  std::uint64_t marker = 0;  // kChecksum; kExpiring: in milliseconds; kJournaled: routing value
};

class Changes {
 public:
  Changes() = default;
  Changes(const Changes&) = delete;
  Changes& operator=(const Changes&) = delete;

  store::Batch& batch() { return batch_; }
  void Tell(Event event) { events_.push_back(std::move(event)); }
  std::vector<Event> TakeEvents() { return std::exchange(events_, {}); }

  // What the batch does last to this key; null: nothing. Whoever only writes pays nothing for it:
  // the batch is indexed when somebody asks. A range delete shows as a kDelete without a key.
  const store::Batch::Op* Find(std::string_view key);
  // The least key from `key` on that the batch leaves with a value. The view is valid until the
  // batch changes. As with Find, the batch is indexed on demand.
  std::optional<std::string_view> FirstPutFrom(std::string_view key);
  // The end of the deleted range that has this key, if there is one. The view is valid as above.
  std::optional<std::string_view> EndOfDeletedRange(std::string_view key);

  // After the batch was written.
  void Written();

 private:
  // Members of the index are positions in the batch: its strings move when it grows.
  struct Hash {
    using is_transparent = void;
    const store::Batch* batch;
    std::size_t operator()(std::string_view key) const {
      return std::hash<std::string_view>()(key);
    }
    std::size_t operator()(std::uint32_t position) const {
      return (*this)(std::string_view(batch->ops()[position].key));
    }
  };
  struct Equal {
    using is_transparent = void;
    const store::Batch* batch;
    std::string_view Key(std::string_view key) const { return key; }
    std::string_view Key(std::uint32_t position) const { return batch->ops()[position].key; }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return Key(a) == Key(b);
    }
  };

  void Index();

  store::Batch batch_;
  std::vector<Event> events_;
  std::size_t indexed_ = 0;  // so many changes of the batch are in the index
  std::unordered_set<std::uint32_t, Hash, Equal> index_{0, Hash{&batch_}, Equal{&batch_}};
  std::size_t sorted_ = 0;  // The number of changes that `puts_` reflects.
  std::set<std::string, std::less<>> puts_;
  store::RangeSet deleted_;
};

}  // namespace etalon::bucket
