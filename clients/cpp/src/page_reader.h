// Reads consecutive pages of a key range, each with a single call.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dispatcher.h"
#include "etalon/client.h"

namespace etalon::client::internal {

// CallOptions::timeout limits all pages together. Without it, each has the client's default.
class PageReader {
 public:
  PageReader(const std::shared_ptr<Dispatcher>& dispatcher, const ShardingKey& sharding_key,
             std::string space, const RangeOptions& scan, CallOptions options);

  // The next page that has records, or the last one.
  Result<api::v1::ScanPageResponse> NextPage(std::uint32_t limit);
  // A Cursor::Fetch, which stops at RangeOptions::limit.
  Result<std::vector<api::v1::PageRecord>> operator()();

 private:
  std::weak_ptr<Dispatcher> dispatcher_;  // A cursor may outlive its client.
  api::v1::Request request_;
  CallOptions options_;
  std::optional<TimePoint> deadline_;
  std::uint64_t records_left_;
};

}  // namespace etalon::client::internal
