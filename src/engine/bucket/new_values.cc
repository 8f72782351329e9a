#include "engine/bucket/new_values.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/bucket/record_expiry.h"
#include "engine/store/delta/range_set.h"
#include "engine/store/expiring_value.h"

namespace etalon::bucket {
namespace {

// The errors are kept with request IDs and appear in logs, so they quote neither key nor value.
Result<std::int64_t> Incremented(const std::optional<LiveRecord>& record, std::int64_t increment) {
  std::int64_t counter = 0;
  if (record) {
    const char* const end = record->value.data() + record->value.size();
    const auto [parsed, error] = std::from_chars(record->value.data(), end, counter);
    if (error != std::errc() || parsed != end) {
      return FailedPrecondition(
          Reason::kNotANumber,
          "the value of a counter is not a decimal 64-bit integer, so nothing was changed");
    }
  }
  if (__builtin_add_overflow(counter, increment, &counter)) {
    return FailedPrecondition(
        Reason::kCounterOverflow,
        "a counter would leave the range of a 64-bit integer, so nothing was changed");
  }
  return counter;
}

// The records as the changes so far leave them. The keys and ranges must outlive the instance.
class ChangedRecords {
 public:
  explicit ChangedRecords(Records& records) : records_(records) {}

  Result<std::optional<LiveRecord>> Get(const std::string& key) {
    if (const auto found = written_.find(key); found != written_.end()) return found->second;
    if (deleted_.Containing(key)) return std::optional<LiveRecord>();
    return records_.Get(key);
  }

  void Write(std::string_view key, std::optional<LiveRecord> record) {
    const std::uint64_t expiry = record ? record->expires_at_millis : 0;
    if (expiry != 0 && FromUnixMillis(expiry) <= records_.settled_time()) record.reset();
    written_.insert_or_assign(key, std::move(record));
  }

  void Delete(const store::KeyRange& range) {
    written_.erase(written_.lower_bound(range.begin), written_.lower_bound(range.end));
    deleted_.Add(range.begin, range.end);
  }

 private:
  Records& records_;
  std::map<std::string_view, std::optional<LiveRecord>> written_;
  store::RangeSet deleted_;
};

// Returns the item at `next` and advances that, if the item belongs to this mutation.
template <class Item>
const Item* TakeItemOf(std::size_t mutation, const std::vector<Item>& items, std::size_t* next) {
  return *next < items.size() && items[*next].mutation == mutation ? &items[(*next)++] : nullptr;
}

class ValueBuilder {
 public:
  ValueBuilder(TtlOrigin origin, Records& records, Txn& txn, v1::MutateResult& result)
      : origin_(origin), records_(records), txn_(txn), result_(result) {}

  Result<std::vector<std::uint64_t>> Run() && {
    std::size_t range = 0;
    std::size_t update = 0;
    std::size_t put = 0;
    for (std::size_t i = 0; i < txn_.mutations.size(); ++i) {
      for (; InOrder() && range < txn_.ranges.size() && txn_.ranges[range].before == i; ++range) {
        records_.Delete(txn_.ranges[range].keys);
      }
      ETALON_RETURN_IF_ERROR(
          Complete(i, TakeItemOf(i, txn_.updates, &update), TakeItemOf(i, txn_.expiring, &put)));
    }
    if (!missing_.empty()) RemoveMissing();
    return std::move(expiries_);
  }

 private:
  bool InOrder() const { return !txn_.updates.empty(); }

  // `update` and `put` are null unless the mutation is one.
  Status Complete(std::size_t index, const Txn::Update* update, const Txn::ExpiringPut* put) {
    Mutation& mutation = txn_.mutations[index];
    const bool increments = update != nullptr && update->increment;
    std::optional<LiveRecord> previous;
    if (update != nullptr || (put != nullptr && put->expiry.keep())) {
      ETALON_ASSIGN_OR_RETURN(previous, records_.Get(mutation.key));
    }
    if (increments) {
      ETALON_ASSIGN_OR_RETURN(const std::int64_t counter,
                              Incremented(previous, *update->increment));
      result_.add_counters(counter);
      mutation.put = std::to_string(counter);
    } else if (update != nullptr) {
      result_.add_touched(previous.has_value());
      if (!previous) {
        missing_.push_back(index);
        return OkStatus();
      }
      ETALON_RETURN_IF_ERROR(CountTouched(previous->value.size()));
      mutation.put = std::move(previous->value);
    }
    if (!mutation.put) {
      if (InOrder()) records_.Write(mutation.key, std::nullopt);
      return OkStatus();
    }
    store::ExpiringValue stored;
    if (put != nullptr) stored = ExpiryOf(*put, increments, previous);
    if (InOrder())
      records_.Write(mutation.key,
                     LiveRecord{*mutation.put, stored.expires_at_millis, stored.period});
    if (put == nullptr) return OkStatus();
    stored.value = *mutation.put;
    mutation.put = store::EncodeExpiringValue(stored);
    if (stored.expires_at_millis != 0) expiries_.push_back(stored.expires_at_millis);
    return OkStatus();
  }

  store::ExpiringValue ExpiryOf(const Txn::ExpiringPut& put, bool increments,
                                const std::optional<LiveRecord>& record) const {
    std::optional<store::ExpiringValue> previous;
    if (record) previous = {{}, record->expires_at_millis, record->period};
    if (increments && previous) return *previous;
    store::ExpiringValue stored =
        NewExpiry(put.expiry, put.default_ttl_millis, origin_.time, origin_.period, previous);
    if (put.period != 0) stored.period = put.period == kCurrentPeriod ? origin_.period : put.period;
    return stored;
  }

  Status CountTouched(std::size_t bytes) {
    txn_.touched_bytes += bytes;
    if (txn_.touched_bytes <= kMaxValueBytes) return OkStatus();
    return InvalidArgument("the values of the touched records exceed " +
                               std::to_string(kMaxValueBytes) +
                               " bytes, so nothing was changed. Touch fewer of them at once",
                           Reason::kTooLarge);
  }

  // Only the ranges still refer to mutations afterwards.
  void RemoveMissing() {
    for (Txn::RangeDelete& range : txn_.ranges) {
      range.before -= static_cast<std::size_t>(std::ranges::lower_bound(missing_, range.before) -
                                               missing_.begin());
    }
    for (const std::size_t index : missing_) txn_.mutations[index].key.clear();
    std::erase_if(txn_.mutations, [](const Mutation& mutation) { return mutation.key.empty(); });
  }

  const TtlOrigin origin_;
  ChangedRecords records_;
  Txn& txn_;
  v1::MutateResult& result_;
  std::vector<std::uint64_t> expiries_;
  std::vector<std::size_t> missing_;  // The touches that have found no record.
};

}  // namespace

Result<std::vector<std::uint64_t>> CompleteValues(TtlOrigin origin, Records& records, Txn* txn,
                                                  v1::MutateResult* result) {
  return ValueBuilder(origin, records, *txn, *result).Run();
}

}  // namespace etalon::bucket
