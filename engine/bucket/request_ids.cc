#include "engine/bucket/request_ids.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/bytes.h"

namespace etalon::bucket {
namespace {

constexpr std::string_view kIndex = "state/request/";
constexpr std::size_t kMaxGroups = 1u << 20;  // bucketCount is not above it

std::string IndexKey(LogTime end, LogIndex entry) {
  std::string out = store::MetaKey(kIndex);
  PutBe64(&out, end.value());
  PutBe64(&out, entry.value());
  return out;
}

std::string EncodeList(const std::vector<RequestKey>& keys) {
  std::string out;
  out.reserve(keys.size() * sizeof(RequestKey));
  for (const RequestKey& key : keys) {
    PutBe64(&out, key.place);
    PutBe64(&out, key.client);
    PutBe64(&out, key.sequence);
  }
  return out;
}

Status Damaged() {
  return DataLoss(
      "the index of request IDs is damaged. This replica must be built anew from the others");
}

// The place that a bound of a range of store keys stands for.
std::uint64_t PlaceOf(std::string_view bound) {
  std::uint64_t place = 0;
  bound.remove_prefix(1);
  GetBe64(&bound, &place);
  return place;
}

}  // namespace

std::optional<RequestKey> KeyOfRequest(const v1::Call& call, std::uint32_t bucket_count) {
  if (call.request().client() == 0) return std::nullopt;
  return RequestKey{store::PlaceOf(RoutingValue(call.routing_value()), bucket_count),
                    call.request().client(), call.request().sequence()};
}

std::optional<RequestKey> ParseRequestKey(std::string_view in) {
  RequestKey key;
  std::uint16_t space = 0;
  if (in.empty() || in.front() != store::kDataPrefix) return std::nullopt;
  in.remove_prefix(1);
  if (!GetBe64(&in, &key.place) || !GetBe16(&in, &space) || !GetBe64(&in, &key.client) ||
      !GetBe64(&in, &key.sequence) || !in.empty() || space != store::kRequestSpace.value()) {
    return std::nullopt;
  }
  return key;
}

std::string StoreKey(const RequestKey& key) {
  std::string out(1, store::kDataPrefix);
  PutBe64(&out, key.place);
  PutBe16(&out, store::kRequestSpace.value());
  PutBe64(&out, key.client);
  PutBe64(&out, key.sequence);
  return out;
}

std::string EncodeRequestValue(LogTime end, std::string_view result) {
  std::string out;
  PutBe64(&out, end.value());
  out.append(result);
  return out;
}

Result<LogTime> ParseRequestValue(std::string_view value, std::string_view* result) {
  std::uint64_t end = 0;
  if (!GetBe64(&value, &end)) return DataLoss("the result of a request ID is too short");
  *result = value;
  return LogTime(end);
}

LogTime EndOfLife(LogTime now, std::uint64_t life_millis) {
  const std::uint64_t left = std::numeric_limits<std::uint64_t>::max() - now.value();
  return LogTime(now.value() + std::min(left, life_millis));
}

void RequestIds::ReadAhead(std::span<const RequestKey> keys) const {
  std::vector<std::pair<const Ends*, const RequestKey*>> known;
  known.reserve(keys.size());
  for (const RequestKey& key : keys) {
    const std::size_t group = GroupOf(key.place);
    if (group >= groups_.size() || !groups_[group]) continue;
    known.emplace_back(groups_[group].get(), &key);
    __builtin_prefetch(known.back().first);
  }
  for (const auto& [ends, key] : known) ends->prefetch(*key);
}

const LogTime* RequestIds::Find(const RequestKey& key) const {
  const std::size_t group = GroupOf(key.place);
  if (group >= groups_.size() || !groups_[group]) return nullptr;
  const auto it = groups_[group]->find(key);
  return it == groups_[group]->end() ? nullptr : &it->second;
}

void RequestIds::Remember(const RequestKey& key, LogTime end) {
  const std::size_t group = GroupOf(key.place);
  if (group >= groups_.size()) groups_.resize(group + 1);
  if (!groups_[group]) groups_[group] = std::make_unique<Ends>();
  size_ += groups_[group]->insert_or_assign(key, end).second;
}

bool RequestIds::Drop(const RequestKey& key) {
  if (Find(key) == nullptr) return false;
  std::unique_ptr<Ends>& group = groups_[GroupOf(key.place)];
  group->erase(key);
  --size_;
  if (group->empty()) group.reset();
  return true;
}

Status RequestIds::Load(const store::Store& store) {
  const std::string begin = store::MetaKey(kIndex);
  const auto it = store.NewSnapshot()->NewIterator(begin, PrefixEnd(begin));
  for (; it->Valid(); it->Next()) {
    std::string_view name = it->key().substr(begin.size());
    std::uint64_t end = 0;
    std::uint64_t entry = 0;
    if (!GetBe64(&name, &end) || !GetBe64(&name, &entry) || !name.empty()) return Damaged();
    std::vector<RequestKey>& keys = lists_[{LogTime(end), LogIndex(entry)}];
    for (std::string_view in = it->value(); !in.empty();) {
      RequestKey key;
      if (!GetBe64(&in, &key.place) || !GetBe64(&in, &key.client) || !GetBe64(&in, &key.sequence) ||
          GroupOf(key.place) >= kMaxGroups) {
        return Damaged();
      }
      keys.push_back(key);
      LogTime lives_until(end);
      if (Find(key) != nullptr) {  // it got a result a second time: the one that is there counts
        ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> value, store.Get(StoreKey(key)));
        if (!value) continue;
        std::string_view result;
        ETALON_ASSIGN_OR_RETURN(lives_until, ParseRequestValue(*value, &result));
      }
      Remember(key, lives_until);
    }
  }
  return it->status();
}

bool RequestIds::MayBeLive(const RequestKey& key, LogTime now) const {
  const LogTime* end = Find(key);
  return end != nullptr && *end > now;
}

void RequestIds::Put(const RequestKey& key, LogTime end, std::string_view result,
                     Changes& changes) {
  Remember(key, end);
  fresh_[end].push_back(key);
  changes.batch().Put(StoreKey(key), EncodeRequestValue(end, result));
}

void RequestIds::Erase(const RequestKey& key, Changes& changes) {
  if (Drop(key)) changes.batch().Delete(StoreKey(key));
}

void RequestIds::EndEntry(LogIndex index, Changes& changes) {
  for (auto& [end, keys] : fresh_) {
    changes.batch().Put(IndexKey(end, index), EncodeList(keys));
    lists_.emplace(std::pair(end, index), std::move(keys));
  }
  fresh_.clear();
}

void RequestIds::Expire(LogTime now, std::size_t enough, Changes& changes) {
  // Lists are counted as they are written: all replicas remove the same ones.
  std::size_t removed = 0;
  while (removed < enough && !lists_.empty() && lists_.begin()->first.first <= now) {
    const auto list = lists_.extract(lists_.begin());
    const auto& [end, entry] = list.key();
    ReadAhead(list.mapped());
    for (const RequestKey& key : list.mapped()) {
      if (const LogTime* known = Find(key); known != nullptr && *known == end) Erase(key, changes);
    }
    changes.batch().Delete(IndexKey(end, entry));
    removed += list.mapped().size();
  }
}

void RequestIds::Forget(const store::KeyRange& range) {
  const std::uint64_t first = PlaceOf(range.begin);
  const std::uint64_t last = range.end.front() == store::kDataPrefix
                                 ? PlaceOf(range.end) - 1
                                 : std::numeric_limits<std::uint64_t>::max();
  for (std::size_t i = GroupOf(first); i < groups_.size() && i <= GroupOf(last); ++i) {
    if (!groups_[i]) continue;
    size_ -= absl::erase_if(*groups_[i], [&](const auto& id) {
      return first <= id.first.place && id.first.place <= last;
    });
    if (groups_[i]->empty()) groups_[i].reset();
  }
}

}  // namespace etalon::bucket
