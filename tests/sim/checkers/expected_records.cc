#include "sim/checkers/expected_records.h"

#include <fmt/format.h>

#include <algorithm>

namespace etalon::sim {
namespace {

bool IsInKeyRange(const std::string& key, const v1::KeyRange& range) {
  return key >= range.start() && (range.end().empty() || key < range.end()) &&
         key.starts_with(range.prefix());
}

}  // namespace

void ExpectedRecords::Fail(const Key& key, const std::string& what) {
  if (!failure_.empty()) return;
  failure_ = key.first + "/";
  for (const char byte : key.second) failure_ += fmt::format("{:02x}", byte & 0xff);
  failure_ += " " + what;
}

void ExpectedRecords::CheckLive(const Key& key, const std::string& value, std::uint64_t expiry,
                                const CallTime& time) {
  if (const auto gone = gone_.find(value); gone != gone_.end() && gone->second < time.sent) {
    Fail(key, "has come back after a read found it absent");
  }
  if (expiry != 0 && expiry <= UnixMillis(time.earliest)) {
    Fail(key, fmt::format("is seen at least {} ms after its expiry",
                          UnixMillis(time.earliest) - expiry));
  }
}

void ExpectedRecords::OnFound(const Key& key, bool found, const CallTime& time) {
  const auto it = records_.find(key);
  if (it == records_.end()) {
    if (found) Fail(key, "exists, although it has expired, was deleted or was never written");
    return;
  }
  const Record& record = it->second;
  if (found) return CheckLive(key, record.value, record.latest, time);
  if (record.earliest == 0) Fail(key, "is lost");
  if (record.earliest > UnixMillis(time.latest)) {
    Fail(key,
         fmt::format("is gone at least {} ms early", record.earliest - UnixMillis(time.latest)));
  }
  gone_.emplace(record.value, time.received);
  records_.erase(it);
  ++expired_;
}

void ExpectedRecords::OnGet(const Key& key, const v1::GetResult& seen, bool with_value,
                            const CallTime& time) {
  if (const auto it = records_.find(key); it != records_.end() && seen.found()) {
    Record& record = it->second;
    if (seen.value() != (with_value ? record.value : "")) Fail(key, "has a wrong value");
    const std::uint64_t expiry = seen.expires_at_millis();
    if (expiry < record.earliest || expiry > record.latest) {
      Fail(key,
           fmt::format("expires at {}, not from {} to {}", expiry, record.earliest, record.latest));
    }
    record.earliest = record.latest = expiry;
  }
  OnFound(key, seen.found(), time);
}

void ExpectedRecords::OnPage(const v1::PageArgs& args, std::optional<std::string> after,
                             const v1::PageResult& page, const CallTime& time) {
  const auto remains = [&](const std::string& key) {
    return IsInKeyRange(key, args.range()) &&
           (!after || (args.reverse() ? key < *after : key > *after));
  };
  std::set<Key> unseen;
  for (const auto& [key, record] : records_) {
    if (key.first == args.space() && remains(key.second)) unseen.insert(key);
  }
  std::uint32_t count = 0;
  for (const v1::PageRecord& record : page.records()) {
    const Key key(args.space(), record.key());
    if (!remains(record.key())) Fail(key, "is outside the range of its page, or out of order");
    if (++count > args.limit() && args.limit() != 0) Fail(key, "exceeds the limit of its page");
    v1::GetResult seen;
    seen.set_found(true);
    seen.set_value(record.value());
    seen.set_expires_at_millis(record.expires_at_millis());
    OnGet(key, seen, !args.keys_only(), time);
    unseen.erase(key);
    after = record.key();
  }
  for (const Key& key : unseen) {
    if (page.next_page_token().empty() || !remains(key.second)) OnFound(key, false, time);
  }
}

ExpectedRecords::Record ExpectedRecords::Written(const v1::Change& change, const Record* old,
                                                 const CallTime& time) {
  const v1::Expiry& expiry = change.expiry();
  if (change.space() != kLoginSpace || expiry.never()) return {change.put(), 0, 0};
  if (const std::uint64_t at = expiry.at_millis(); at != 0) {
    return {change.put(), at, at, /*maybe_born_expired=*/at <= UnixMillis(time.latest)};
  }
  const std::uint64_t ttl = expiry.has_ttl_millis() ? expiry.ttl_millis() : kDefaultLoginMillis;
  const std::uint64_t earliest = UnixMillis(time.earliest_base) + ttl;
  const std::uint64_t latest = UnixMillis(time.latest_base) + 1 + ttl;
  if (!expiry.keep() || old == nullptr) return {change.put(), earliest, latest};
  if (!old->maybe_born_expired) return {change.put(), old->earliest, old->latest};
  return {change.put(), std::min(old->earliest, earliest), std::max(old->latest, latest)};
}

void ExpectedRecords::OnIncrement(const v1::Change& change, std::int64_t counter,
                                  const CallTime& time, std::map<Key, Record>* records) {
  const Key key(change.space(), change.key());
  const auto old = records->find(key);
  if (old == records->end() || old->second.value != std::to_string(counter - change.increment())) {
    if (counter != change.increment() ||
        (old != records->end() && !old->second.maybe_born_expired)) {
      Fail(key, "has a wrong count");
    }
    (*records)[key] = Written(change, nullptr, time);
  }
  (*records)[key].value = std::to_string(counter);
}

void ExpectedRecords::OnTouch(const v1::Change& change, bool found, const CallTime& time,
                              std::map<Key, Record>* records) {
  const Key key(change.space(), change.key());
  auto old = records->extract(key);
  if (found ? old.empty() : !old.empty() && !old.mapped().maybe_born_expired) {
    return Fail(key, found ? "is touched, although it does not exist" : "is missed by a touch");
  }
  if (!found) return;
  old.mapped().maybe_born_expired = false;
  ((*records)[key] = Written(change, &old.mapped(), time)).value = old.mapped().value;
}

void ExpectedRecords::OnMutate(const v1::MutateArgs& args, const v1::MutateResult& result,
                               const CallTime& time) {
  int reported = 0;
  for (const v1::Change& change : args.changes()) {
    if (change.previous() == v1::PREVIOUS_NONE) continue;
    const Key key(change.space(), change.key());
    if (reported == result.previous_size())
      return Fail(key, "has no previous record in the result");
    OnGet(key, result.previous(reported++), change.previous() == v1::PREVIOUS_VALUE, time);
  }
  std::map<Key, Record> next = records_;
  for (auto& [key, record] : next) record.maybe_born_expired = false;
  auto counter = result.counters().begin();
  auto touched = result.touched().begin();
  for (const v1::Change& change : args.changes()) {
    const Key key(change.space(), change.key());
    if (change.has_increment() ? counter == result.counters().end()
                               : change.touch() && touched == result.touched().end()) {
      return Fail(key, "has no result for its increment or touch");
    }
    if (change.has_increment()) OnIncrement(change, *counter++, time, &next);
    if (change.touch()) OnTouch(change, *touched++, time, &next);
    if (change.has_put()) {
      const auto old = next.find(key);
      next[key] = Written(change, old == next.end() ? nullptr : &old->second, time);
    }
    if (change.delete_()) next.erase(key);
    if (change.delete_all()) next.clear();
    if (!change.has_delete_range()) continue;
    std::erase_if(next, [&](const auto& each) {
      return each.first.first == change.space() &&
             IsInKeyRange(each.first.second, change.delete_range());
    });
  }
  records_ = std::move(next);
}

void ExpectedRecords::OnWatched(std::set<std::string> before, const v1::PageResult& page,
                                const CallTime& time) {
  for (const v1::PageRecord& record : page.records()) {
    CheckLive({kLoginSpace, record.key()}, record.value(), record.expires_at_millis(), time);
    before.erase(record.value());
  }
  if (!page.next_page_token().empty()) return;
  for (const std::string& value : before) gone_.emplace(value, time.received);
}

std::set<std::string> ExpectedRecords::LoginValues() const {
  std::set<std::string> values;
  for (const auto& [key, record] : records_) {
    if (key.first == kLoginSpace) values.insert(record.value);
  }
  return values;
}

std::optional<std::pair<std::string, UnixTime>> ExpectedRecords::NextToExpire(UnixTime now) const {
  std::optional<std::pair<std::string, UnixTime>> next;
  for (const auto& [key, record] : records_) {
    const UnixTime expiry = FromUnixMillis(record.earliest);
    if (record.earliest != record.latest || expiry <= now) continue;
    if (!next || expiry < next->second) next.emplace(key.second, expiry);
  }
  return next;
}

UnixTime ExpectedRecords::LastExpiry() const {
  std::uint64_t last = 0;
  for (const auto& [key, record] : records_) last = std::max(last, record.latest);
  return FromUnixMillis(last);
}

std::size_t ExpectedRecords::CountWithoutExpiry() const {
  const auto lasts = [](const auto& each) { return each.second.latest == 0; };
  return static_cast<std::size_t>(std::count_if(records_.begin(), records_.end(), lasts));
}

std::string ExpectedRecords::ValueOf(const Key& key) const {
  const auto it = records_.find(key);
  return it == records_.end() ? "" : it->second.value;
}

}  // namespace etalon::sim
