#include "ctl/files/repeated_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <string>
#include <utility>
#include <variant>

namespace etalon::ctl {
namespace {

constexpr std::size_t kSampledPerRecentKey = 16;

std::uint64_t HashOfIdentity(const Record& record) {
  std::string identity = fmt::format("{} {} {} {}{}", record.shard_key.index(), record.space.size(),
                                     record.key.size(), record.space, record.key);
  if (const auto* bytes = std::get_if<std::string>(&record.shard_key)) {
    identity += *bytes;
  } else if (const auto* number = std::get_if<std::int64_t>(&record.shard_key)) {
    identity += std::to_string(*number);
  } else {
    identity += std::to_string(std::get<RoutingValue>(record.shard_key).value());
  }
  return std::hash<std::string>()(identity);
}

}  // namespace

RepeatedKeys::RepeatedKeys(std::size_t capacity)
    : capacity_(capacity), recent_((capacity / kSampledPerRecentKey) + 1) {}

bool RepeatedKeys::Add(const Record& record) {
  ++records_;
  const std::uint64_t hash = HashOfIdentity(record);
  if (std::exchange(recent_[hash % recent_.size()], hash) == hash) {
    ++repeats_;
    return true;
  }
  if (!InSample(hash)) return false;
  if (!sample_.insert(hash).second) {
    repeats_ += scale_;
    return true;
  }
  while (sample_.size() > capacity_) {
    scale_ *= 2;
    absl::erase_if(sample_, [this](std::uint64_t kept) { return !InSample(kept); });
  }
  return false;
}

std::uint64_t RepeatedKeys::count() const { return std::min(repeats_, records_ - sample_.size()); }

bool RepeatedKeys::InSample(std::uint64_t hash) const {
  return hash <= std::numeric_limits<std::uint64_t>::max() / scale_;
}

}  // namespace etalon::ctl
