// How records appear in tables and in JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "ctl/output.h"
#include "etalon/api/v1/store.pb.h"
#include "etalon/v1/call.pb.h"

namespace etalon::ctl {

nlohmann::json KeyJson(const std::string& space, const std::string& key);
// The value of a record that exists and, in a space with a TTL, its expiry.
nlohmann::json ValueJson(const api::v1::GetResponse& record, bool has_ttl);

struct ScanListing {
  std::vector<v1::Record> records;
  bool truncated = false;
  std::string next_page_token;
};

struct ScanColumns {
  bool shard_key = false;  // JSON always has it.
  bool value = true;       // JSON without it has no value at all, so import rejects it.
  bool expiry = false;     // It also appears if any record expires.
};

// Says on standard error how to continue a truncated listing.
void PrintScan(Format format, const ScanListing& listing, ScanColumns shown);

}  // namespace etalon::ctl
