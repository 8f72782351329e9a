// The function "page": records of one sharding key in one space, without state on the server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/ids.h"
#include "common/status.h"
#include "engine/bucket/records.h"
#include "engine/bucket/state_machine.h"
#include "engine/bucket/store_view.h"
#include "engine/store/keys.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/reads/page_token.h"

namespace etalon::storage {

// It owns all that it uses, and is valid for the store as it was when it was planned.
struct PageRead {
  static constexpr std::uint32_t kDefaultLimit = 1000;
  static constexpr std::uint32_t kMaxLimit = 10'000;

  // INVALID_ARGUMENT, or NOT_FOUND/UNKNOWN_SPACE.
  static Result<PageRead> Plan(const v1::Call& call, const bucket::StateMachine& state);
  // A serialized v1::PageResult. Fails as Records::PrefixesOf and ExpiryFilter::Open do.
  Result<std::string> Run(bucket::StoreView view) const;

  bucket::RecordScope scope;
  RoutingValue value;
  std::optional<std::string> sharding_key;
  SpaceId space;
  store::KeyRange suffixes;           // See key_ranges.h.
  std::optional<PagePosition> after;  // It is within `suffixes`.
  bool reverse = false;
  bool keys_only = false;
  std::uint32_t limit = 0;
  std::uint32_t digest = 0;  // PageRequestDigest.
};

}  // namespace etalon::storage
