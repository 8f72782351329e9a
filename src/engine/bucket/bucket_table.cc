#include "engine/bucket/bucket_table.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "common/check.h"
#include "engine/bucket/meta_codec.h"

namespace etalon::bucket {
namespace {

template <class Value>
using List = std::vector<std::pair<std::uint32_t, Value>>;

template <class Value>
auto PlaceOf(const List<Value>& list, std::uint32_t bucket) {
  return std::lower_bound(list.begin(), list.end(), bucket,
                          [](const auto& entry, std::uint32_t b) { return entry.first < b; });
}

template <class Value>
const Value* Find(const List<Value>& list, std::uint32_t bucket) {
  const auto it = PlaceOf(list, bucket);
  return it == list.end() || it->first != bucket ? nullptr : &it->second;
}

// Null: there shall be none.
template <class Value>
void Put(List<Value>* list, std::uint32_t bucket, const Value* value) {
  const auto it = PlaceOf(*list, bucket);
  const bool found = it != list->end() && it->first == bucket;
  if (value == nullptr) {
    if (found) list->erase(it);
  } else if (found) {
    (*list)[static_cast<std::size_t>(it - list->cbegin())].second = *value;
  } else {
    list->emplace(it, bucket, *value);
  }
}

bool IsStatus(int number) { return number != v1::BUCKET_NONE && v1::BucketStatus_IsValid(number); }

}  // namespace

std::optional<Row> BucketTable::FindRow(std::uint32_t bucket) const {
  const Page* page = FindPage(bucket / kPageBuckets);
  const std::size_t at = bucket % kPageBuckets;
  if (page == nullptr || page->status[at] == 0) return std::nullopt;
  if (const Row* row = Find(page->rows, bucket)) return *row;
  return Row{.status = static_cast<RowStatus>(page->status[at]), .epoch = page->own[at]};
}

Marks BucketTable::FindMarks(std::uint32_t bucket) const {
  const Page* page = FindPage(bucket / kPageBuckets);
  if (page == nullptr) return {};
  if (const Marks* marks = Find(page->marks, bucket)) return *marks;
  return {.own = page->own[bucket % kPageBuckets]};
}

std::optional<std::uint32_t> BucketTable::Next(std::uint32_t from,
                                               std::uint32_t Page::*mask) const {
  for (std::uint32_t number = from / kPageBuckets; number < pages_.size(); ++number) {
    const Page* page = pages_[number].get();
    const std::uint32_t rest = page == nullptr ? 0 : page->*mask >> (from % kPageBuckets);
    if (rest != 0) return from + static_cast<std::uint32_t>(std::countr_zero(rest));
    from = (number + 1) * kPageBuckets;
  }
  return std::nullopt;
}

std::uint64_t BucketTable::Rows::size() const {
  return std::accumulate(table_.counts_.begin() + 1, table_.counts_.end(), std::uint64_t{0});
}

Epoch BucketTable::HighestEpoch() const {
  Epoch highest;
  for (auto bucket = NextKnown(0); bucket; bucket = NextKnown(*bucket + 1)) {
    const Row row = FindRow(*bucket).value_or(Row());
    const Marks marks = FindMarks(*bucket);
    highest = std::max({highest, row.epoch, row.own_seen, marks.own, marks.left_epoch.Next()});
  }
  return highest;
}

bool BucketTable::operator==(const BucketTable& other) const {
  for (std::size_t number = 0; number < std::max(pages_.size(), other.pages_.size()); ++number) {
    const Page* a = FindPage(number);
    const Page* b = other.FindPage(number);
    if (a == nullptr || b == nullptr ? a != b : *a != *b) return false;
  }
  return true;
}

void BucketTable::SetRow(std::uint32_t bucket, const std::optional<Row>& row) {
  Set(bucket, row, FindMarks(bucket));
}

void BucketTable::SetMarks(std::uint32_t bucket, const Marks& marks) {
  Set(bucket, FindRow(bucket), marks);
}

void BucketTable::Set(std::uint32_t bucket, const std::optional<Row>& row, const Marks& marks) {
  ETALON_CHECK(bucket < kModulusCap, "a bucket is below the cap");
  const std::uint32_t number = bucket / kPageBuckets;
  if (number >= pages_.size()) pages_.resize(number + 1);
  if (pages_[number] == nullptr) pages_[number] = std::make_unique<Page>();
  Page& page = *pages_[number];
  const std::size_t at = bucket % kPageBuckets;
  const std::uint32_t bit = std::uint32_t{1} << at;

  --counts_[page.status[at]];
  page.status[at] = row ? static_cast<std::uint8_t>(row->status) : 0;
  ++counts_[page.status[at]];
  page.own[at] = marks.own;
  const bool plain_row = !row || *row == Row{.status = row->status, .epoch = marks.own};
  Put(&page.rows, bucket, plain_row ? nullptr : &*row);
  const bool plain_marks = marks == Marks{.own = marks.own};
  Put(&page.marks, bucket, plain_marks ? nullptr : &marks);

  page.here = row ? page.here | bit : page.here & ~bit;
  page.known = row || marks != Marks() ? page.known | bit : page.known & ~bit;
  if (page.known == 0) pages_[number].reset();
  changed_.insert(changed_.end(), number);
}

void BucketTable::Repeat(std::uint32_t modulus, std::uint32_t end) {
  for (std::uint32_t shift = modulus; shift < end; shift += modulus) {
    for (auto b = NextKnown(0); b && *b < modulus; b = NextKnown(*b + 1)) {
      Set(*b + shift, FindRow(*b), FindMarks(*b));
    }
  }
}

v1::BucketPage BucketTable::PageToProto(std::uint32_t number) const {
  const Page& page = *pages_[number];
  v1::BucketPage out;
  out.set_number(number);
  out.mutable_status()->assign(page.status.begin(), page.status.end());
  for (const Epoch own : page.own) out.add_own(own.value());
  for (const auto& [bucket, row] : page.rows) *out.add_rows() = ToProto(bucket, row);
  for (const auto& [bucket, marks] : page.marks) *out.add_marks() = ToProto(bucket, marks);
  return out;
}

void BucketTable::PutChanged(store::Batch* out) {
  for (const std::uint32_t number : changed_) {
    if (pages_[number] == nullptr) {
      out->Delete(BucketPageKey(number));
    } else {
      out->Put(BucketPageKey(number), PageToProto(number).SerializeAsString());
    }
  }
  ShrinkChanged();
}

// A page may stay as it is for ever, so it keeps no spare capacity.
void BucketTable::ShrinkChanged() {
  for (const std::uint32_t number : changed_) {
    if (pages_[number] == nullptr) continue;
    pages_[number]->rows.shrink_to_fit();
    pages_[number]->marks.shrink_to_fit();
  }
  changed_.clear();
}

bool BucketTable::Load(const v1::BucketPage& page) {
  const std::uint32_t number = page.number();
  if (number >= kModulusCap / kPageBuckets || FindPage(number) != nullptr ||
      page.status().size() != kPageBuckets || page.own_size() != kPageBuckets) {
    return false;
  }
  for (std::uint32_t i = 0; i < kPageBuckets; ++i) {
    const auto status = static_cast<std::uint8_t>(page.status()[i]);
    if (status != 0 && !IsStatus(status)) return false;
    const Epoch own(page.own(static_cast<int>(i)));
    if (status == 0 && !own) continue;
    std::optional<Row> row;
    if (status != 0) row = Row{.status = static_cast<RowStatus>(status), .epoch = own};
    Set(number * kPageBuckets + i, row, {.own = own});
  }
  for (const v1::Row& row : page.rows()) {
    if (row.bucket() / kPageBuckets != number || !IsStatus(row.status())) return false;
    SetRow(row.bucket(), FromProto(row));
  }
  for (const v1::Marks& marks : page.marks()) {
    if (marks.bucket() / kPageBuckets != number) return false;
    SetMarks(marks.bucket(), FromProto(marks));
  }
  ShrinkChanged();
  // What contradicts itself, is out of order or says nothing does not come out as it went in.
  return FindPage(number) != nullptr &&
         PageToProto(number).SerializeAsString() == page.SerializeAsString();
}

}  // namespace etalon::bucket
