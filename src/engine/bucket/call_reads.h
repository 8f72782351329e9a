// The records that calls read, as values that do not refer to the state machine. A job of the read
// pool can therefore own them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "engine/bucket/records.h"
#include "engine/bucket/store_view.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

class ShardState;

// The read of one get. It is valid for the store as it was when the read was planned.
struct GetRead {
  RecordScope scope;
  std::string key;  // The store key.

  // Fails as Records::Get does.
  Result<v1::GetResult> Run(StoreView view) const;
};

// What one write reads when it is applied.
struct ApplyReads {
  struct Key {
    std::string key;  // The store key.
    // A condition reads the record. A keyless mutation only searches for its sharding key.
    bool condition = false;
    std::string end = {};  // If set, a range delete looks for keyless records in [key, end).
  };

  RecordScope scope;
  std::vector<Key> keys;

  // Reads the keys, discards the values, and returns the keys whose read would block. It stops at
  // any other failure, which apply will meet again and report.
  std::vector<Key> Touch(StoreView view) const;
  // The DATA_LOSS that apply would meet, or WouldBlock.
  Status CheckReadable(StoreView view) const;
};

// The reads of one serialized call, if it has any.
std::optional<ApplyReads> PredictReads(std::string_view call, const ShardState& state);
// Appends the reads of the calls in a serialized LogEntry. The result is a prediction, because
// earlier entries may change `state`. Calls that read nothing are skipped without being parsed.
void PredictReads(std::string_view entry, const ShardState& state, std::vector<ApplyReads>* reads);

}  // namespace etalon::bucket
