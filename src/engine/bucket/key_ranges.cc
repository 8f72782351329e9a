#include "engine/bucket/key_ranges.h"

#include <algorithm>

#include "common/bytes.h"

namespace etalon::bucket {

store::KeyRange SuffixRange(SpaceId space, const v1::KeyRange& range) {
  store::KeyRange suffixes{store::RecordKey({}, space, std::max(range.start(), range.prefix())),
                           PrefixEnd(store::RecordKey({}, space, range.prefix()))};
  // PrefixEnd drops trailing 0xff bytes, but a space always has two bytes.
  if (suffixes.end.size() == 1) suffixes.end.push_back('\0');
  if (!range.end().empty()) {
    suffixes.end = std::min(suffixes.end, store::RecordKey({}, space, range.end()));
  }
  suffixes.end = std::max(suffixes.begin, suffixes.end);
  return suffixes;
}

store::KeyRange AllSuffixes() {
  return {store::RecordKey({}, SpaceId(1), ""), store::RecordKey({}, store::kRequestSpace, "")};
}

store::KeyRange UnderPrefix(const std::string& prefix, const store::KeyRange& suffixes) {
  return {prefix + suffixes.begin, prefix + suffixes.end};
}

Status KeylessInRange(RoutingValue value) {
  return FailedPrecondition(
      Reason::kAmbiguousKey,
      "the range has keyless records, which may belong to another sharding "
      "key. Delete them in an earlier call, by key or with the routing value " +
          std::to_string(value.value()) + " in place of the sharding key");
}

}  // namespace etalon::bucket
