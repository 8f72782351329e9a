// The store keys that a range of a call covers. A suffix is what follows store::RecordPrefix.
#pragma once

#include <cstddef>
#include <string>

#include "common/ids.h"
#include "common/status.h"
#include "engine/store/keys.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

// The most range deletes of one transaction.
inline constexpr std::size_t kMaxTxnRanges = 1024;

// Never inverted, but possibly empty.
store::KeyRange SuffixRange(SpaceId space, const v1::KeyRange& range);
// The suffixes of all spaces.
store::KeyRange AllSuffixes();
store::KeyRange UnderPrefix(const std::string& prefix, const store::KeyRange& suffixes);

// The failure of a range delete with a sharding key whose range has keyless records. They may
// belong to another sharding key with the same hash, so neither deleting nor keeping them is safe.
Status KeylessInRange(RoutingValue value);

}  // namespace etalon::bucket
