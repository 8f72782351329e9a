// Checks requests before they are sent. A router cannot parse a message that is too large or holds
// invalid UTF-8, and would end the stream for all calls on it.
#pragma once

#include <cstddef>
#include <optional>

#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"

namespace etalon::client::internal {

inline constexpr std::size_t kMaxMessageBytes = std::size_t{64} << 20;

std::optional<Error> CheckRequest(const api::v1::Request& request);
std::optional<Error> CheckRequest(const api::v1::BatchGetRequest& request);
std::optional<Error> CheckRequest(const api::v1::ScanRequest& request);
std::optional<Error> CheckRequest(const api::v1::MapCallRequest& request);
std::optional<Error> CheckRequest(const api::v1::WatchRequest& request);
// With client 0, each call generates its own ID, so a sequence would not make a repeat safe.
std::optional<Error> CheckRequest(const api::v1::RequestId& id);

// The parts of a request that identify a write. Both are null for a call that cannot write.
struct WriteFields {
  api::v1::RequestId* id = nullptr;
  const api::v1::ShardingKey* sharding_key = nullptr;
};
WriteFields WriteFieldsOf(api::v1::Request* request);

}  // namespace etalon::client::internal
