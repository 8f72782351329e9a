#include "sim/archive/past_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "engine/store/expiring_value.h"
#include "engine/store/keys.h"

namespace etalon::sim {
namespace {

std::int64_t MillisBetween(SteadyTime earlier, SteadyTime later) {
  return (later - earlier) / std::chrono::milliseconds(1);
}

}  // namespace

PastStates::PastStates(const LinkedWrites& writes, const v1::Topology& topology,
                       const std::vector<std::uint64_t>& heads, bool lost_writes)
    : writes_(writes), topology_(topology), lost_writes_(lost_writes) {
  for (const std::uint64_t head : heads) {
    for (std::uint64_t number = head; number != 0; number = At(number).parent) {
      applied_.insert(number);
    }
  }
}

std::string PastStates::Check(const RestoredState& state) const {
  const std::vector<LinkedWrites::Key>& keys = writes_.keys();
  std::vector<Contents> found(keys.size());
  for (const auto& [data_key, stored] : state.records) {
    const auto parts = store::ParseDataKey(data_key, topology_.bucket_count()).value();
    const auto owner = std::ranges::find(keys, std::string(parts.sharding_key.value_or("")),
                                         &LinkedWrites::Key::sharding_key);
    if (owner == keys.end()) return state.target + " has a record that nobody wrote";
    const v1::Space& space = topology_.spaces(parts.space.value() - 1);
    const store::ExpiringValue value = space.default_ttl_millis() == 0
                                           ? store::ExpiringValue{stored}
                                           : store::DecodeExpiringValue(stored).value();
    found[owner - keys.begin()][{space.name(), std::string(parts.key)}] = {
        std::string(value.value), value.expires_at_millis != 0};
  }
  for (std::size_t key = 0; key < keys.size(); ++key) {
    const std::string fault = CheckKey(key, found[key], state);
    if (!fault.empty()) return fmt::format("at {}, key {} {}", state.target, key, fault);
  }
  return "";
}

std::string PastStates::CheckKey(std::size_t key, const Contents& found,
                                 const RestoredState& state) const {
  const auto head = found.find({LinkedWrites::kFirstSpace, LinkedWrites::kHead});
  const std::uint64_t number = head == found.end() ? 0 : std::stoull(head->second.bytes);
  if (number != 0 && (At(number).key != key || !(lost_writes_ || applied_.contains(number)))) {
    return fmt::format("has write {}, which is not in its history", number);
  }
  Contents expected = ContentsAfter(number);
  std::erase_if(expected,
                [&](const auto& one) { return one.second.expires && !found.contains(one.first); });
  if (const auto [want, got] = std::ranges::mismatch(expected, found);
      want != expected.end() || got != found.end()) {
    const auto& name = want == expected.end() ? got->first
                       : got == found.end()   ? want->first
                                              : std::min(want->first, got->first);
    return fmt::format("has a state that never existed: {}/{} is not as after write {}", name.first,
                       name.second, number);
  }
  if (number != 0 && At(number).sent > state.until) {
    return fmt::format("has write {}, which was sent {} ms too late", number,
                       MillisBetween(state.until, At(number).sent));
  }
  for (auto later = applied_.upper_bound(number); later != applied_.end(); ++later) {
    if (At(*later).key != key || At(*later).acknowledged >= state.from) continue;
    return fmt::format("lacks write {}, which was acknowledged {} ms earlier", *later,
                       MillisBetween(At(*later).acknowledged, state.from));
  }
  return "";
}

PastStates::Contents PastStates::ContentsAfter(std::uint64_t number) const {
  std::vector<const v1::MutateArgs*> writes;
  for (; number != 0; number = At(number).parent) writes.push_back(&At(number).args);
  Contents contents;
  for (auto write = writes.rbegin(); write != writes.rend(); ++write) {
    for (const v1::Change& change : (*write)->changes()) {
      if (change.has_put()) {
        contents[{change.space(), change.key()}] = {
            change.put(), change.space() == LinkedWrites::kTtlSpace && !change.expiry().never()};
        continue;
      }
      const v1::KeyRange& range = change.delete_range();
      std::erase_if(contents, [&](const auto& one) {
        const auto& [space, key] = one.first;
        if (space != change.space()) return change.delete_all();
        if (change.delete_()) return key == change.key();
        return key >= range.start() && (range.end().empty() || key < range.end());
      });
    }
  }
  return contents;
}

}  // namespace etalon::sim
