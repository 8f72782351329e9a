// What Client::Watch returns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"

namespace etalon::client {

struct Change {
  api::v1::ShardingKey sharding_key;
  api::v1::RecordChange record;  // Its action_case() is never ACTION_NOT_SET.
};

// The selected changes of one transaction, or the removal of one expired record.
struct ChangeEvent {
  std::vector<Change> changes;    // In the order of their application.
  std::uint64_t time_millis = 0;  // Since 1970. It does not order events.
};

struct ChangeBatch {
  // Those of one sharding key are in the order of their application.
  std::vector<ChangeEvent> events = {};
  // As WatchRequest::resume_token, it continues the watch after this batch.
  std::string token = {};
  // The shards whose changes are delayed.
  std::vector<std::string> unavailable_shards = {};
  // They were dropped before the events. Only a watch of all spaces gets them.
  std::vector<std::string> dropped_spaces = {};
  // Why the client cannot resume the stream. The batch is then empty, and the client keeps trying.
  std::optional<Error> outage = std::nullopt;
  // Asking for the next batch may confirm this token. A consumer must make it durable first.
  bool confirms = false;
};

}  // namespace etalon::client
