#include "backup/restore/space_map.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/format/compatibility.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {

Result<SpaceMap> SpaceMap::Create(const Manifest& backup, const v1::Topology& target) {
  std::map<std::string_view, std::uint32_t> target_numbers;
  for (const v1::Space& space : target.spaces()) target_numbers[space.name()] = space.number();
  SpaceMap map;
  map.bucket_count_ = backup.bucket_count;
  for (const v1::Space& space : backup.spaces) {
    map.numbers_.emplace(static_cast<std::uint16_t>(space.number()), store::kNoSpace);
  }
  const std::vector<v1::Space> loaded = SpacesToLoad(backup, target);
  map.identical_ = loaded.size() == backup.spaces.size();
  for (const v1::Space& space : loaded) {
    const auto found = target_numbers.find(space.name());
    if (found == target_numbers.end()) {
      return Unavailable(Reason::kUnknownSpace,
                         "waiting for the operator to add the space " + space.name());
    }
    map.numbers_.at(SpaceId(static_cast<std::uint16_t>(space.number()))) =
        SpaceId(static_cast<std::uint16_t>(found->second));
    map.identical_ = map.identical_ && space.number() == found->second;
  }
  return map;
}

Result<std::string> SpaceMap::Translate(std::string payload) const {
  if (identical_) return payload;
  const auto records = bucket::ParseChunkRecords(payload);
  if (!records) return DataLoss("a backup file has invalid records");
  std::vector<std::pair<std::string, std::string_view>> renumbered;
  renumbered.reserve(records->size());
  for (const bucket::ChunkRecord& record : *records) {
    ETALON_ASSIGN_OR_RETURN(const auto parts, store::ParseDataKey(record.key, bucket_count_));
    const auto number = numbers_.find(parts.space);
    if (number == numbers_.end()) return DataLoss("a record is in a space that its backup lacks");
    if (number->second == store::kNoSpace) continue;
    renumbered.emplace_back(store::RecordKey(std::string(parts.prefix), number->second, parts.key),
                            record.value);
  }
  if (!std::ranges::is_sorted(renumbered)) std::ranges::sort(renumbered);
  std::string translated;
  translated.reserve(payload.size());
  for (const auto& [key, value] : renumbered) bucket::AppendChunkRecord({key, value}, &translated);
  return translated;
}

}  // namespace etalon::backup
