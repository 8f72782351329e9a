// The options of the commands on records. With the defaults, put, delete and scan make only calls
// that every version of the routers has.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "etalon/api/v1/store.pb.h"

namespace etalon::ctl {

struct GetOptions {
  bool raw = false;     // Prints exactly the value's bytes.
  bool expiry = false;  // Prints the expiry in place of the value.
};

struct WriteOptions {
  std::optional<api::v1::Expiry> expiry = {};
  bool previous = false;    // Prints the previous value.
  bool must_exist = false;  // A delete fails with NOT_FOUND if there is no such record.
};

struct ScanOptions {
  static constexpr std::uint32_t kDefaultLimit = 100;

  std::uint32_t limit = kDefaultLimit;
  bool keys_only = false;
  bool reverse = false;
  api::v1::KeyRange range;
  std::optional<std::string> page_token;  // The empty token is that of the first page.
};

struct DeleteRangeOptions {
  api::v1::KeyRange range;
  bool keyless = false;  // First deletes the keyless records with the sharding key's hash.
};

}  // namespace etalon::ctl
