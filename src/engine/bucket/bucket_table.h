// The rows and marks of a shard: 12 bytes for a bucket that is just here.
//
// Of nearly every bucket the status and one epoch say all: its row stands at the epoch that this
// shard activated last, no transfer carries it, and it has never left. These two are kept for 32
// buckets in a row, a page, which is found by the number of the bucket. Rows and marks that say
// more stand beside them in the page, whole. A page is also what the store keeps as one record
// (docs/internals/formats.md).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "engine/bucket/rows.h"
#include "engine/store/batch.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

class BucketTable {
 public:
  static constexpr std::uint32_t kPageBuckets = 32;
  class Rows;

  std::optional<Row> FindRow(std::uint32_t bucket) const;
  Marks FindMarks(std::uint32_t bucket) const;  // zeros when there are none
  // The first bucket that has a row, or a row or marks, from there on.
  std::optional<std::uint32_t> NextRow(std::uint32_t from) const { return Next(from, &Page::here); }
  std::optional<std::uint32_t> NextKnown(std::uint32_t from) const {
    return Next(from, &Page::known);
  }
  // In the order of their buckets. A view: it shows what the table holds when it is looked at.
  Rows rows() const;
  std::uint64_t CountOf(RowStatus status) const {
    return counts_[static_cast<std::size_t>(status)];
  }
  // The highest epoch that the shard knows of for any bucket: what it had, has or takes, what it
  // gave away (the target then has it one higher), and what others proved to it.
  Epoch HighestEpoch() const;
  bool operator==(const BucketTable& other) const;

  // Buckets are below kModulusCap.
  void SetRow(std::uint32_t bucket, const std::optional<Row>& row);
  void SetMarks(std::uint32_t bucket, const Marks& marks);
  // Each bucket b below `modulus` is copied to b + modulus, b + 2 * modulus, ... below `end`, where
  // there is none yet.
  void Repeat(std::uint32_t modulus, std::uint32_t end);

  // What has changed since the last call, a put or delete for each page.
  void PutChanged(store::Batch* out);
  // False when this is no page as PutChanged writes it; the table is good for nothing then.
  bool Load(const v1::BucketPage& page);

 private:
  // Sorted by bucket, and no longer than it must be.
  template <class Value>
  using List = std::vector<std::pair<std::uint32_t, Value>>;

  struct Page {
    std::uint32_t here = 0;                           // a bit for each bucket with a row
    std::uint32_t known = 0;                          // and for each with a row or marks
    std::array<std::uint8_t, kPageBuckets> status{};  // 0: no row
    List<Row> rows;                                   // those that are not {status, epoch = own}
    std::array<Epoch, kPageBuckets> own{};
    List<Marks> marks;  // those that are not {own}
    bool operator==(const Page&) const = default;
  };

  const Page* FindPage(std::size_t number) const {
    return number < pages_.size() ? pages_[number].get() : nullptr;
  }
  // `mask`: here or known.
  std::optional<std::uint32_t> Next(std::uint32_t from, std::uint32_t Page::*mask) const;
  void Set(std::uint32_t bucket, const std::optional<Row>& row, const Marks& marks);
  void ShrinkChanged();  // The pages then count as unchanged.
  v1::BucketPage PageToProto(std::uint32_t number) const;

  std::vector<std::unique_ptr<Page>> pages_;  // null: nothing is known of its buckets
  std::array<std::uint64_t, 8> counts_{};     // by status; the first, no row, says nothing
  std::set<std::uint32_t> changed_;           // pages
};

class BucketTable::Rows {
 public:
  using value_type = std::pair<std::uint32_t, Row>;

  class const_iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = Rows::value_type;
    using difference_type = std::ptrdiff_t;
    using pointer = const value_type*;
    using reference = const value_type&;

    reference operator*() const { return *at_; }
    pointer operator->() const { return &*at_; }
    const_iterator& operator++() {
      Find(at_->first + 1);
      return *this;
    }
    bool operator==(const const_iterator& other) const { return at_ == other.at_; }

   private:
    friend class Rows;
    explicit const_iterator(const BucketTable& table) : table_(&table) {}
    void Find(std::uint32_t from) {
      const std::optional<std::uint32_t> bucket = table_->NextRow(from);
      at_ = bucket ? std::optional(value_type(*bucket, *table_->FindRow(*bucket))) : std::nullopt;
    }

    const BucketTable* table_;
    std::optional<value_type> at_;  // empty: the end
  };

  explicit Rows(const BucketTable& table) : table_(table) {}

  const_iterator begin() const {
    const_iterator first(table_);
    first.Find(0);
    return first;
  }
  const_iterator end() const { return const_iterator(table_); }
  std::uint64_t size() const;
  bool empty() const { return size() == 0; }

 private:
  const BucketTable& table_;
};

inline BucketTable::Rows BucketTable::rows() const { return Rows(*this); }

}  // namespace etalon::bucket
