#include "ctl/record_output.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdio>
#include <utility>

#include "common/text/utf8.h"
#include "ctl/files/expiry.h"
#include "ctl/files/record.h"

namespace etalon::ctl {
namespace {

constexpr std::size_t kShownCellBytes = 100;

// JSON text cannot hold arbitrary bytes, so each of them is also given in base64.
void SetBytes(nlohmann::json* object, const std::string& name, const std::string& bytes) {
  (*object)[name] = bytes;
  (*object)[name + "Base64"] = Base64(bytes);
}

nlohmann::json ScanJson(const ScanListing& listing, ScanColumns shown) {
  auto out = nlohmann::json::array();
  for (const v1::Record& row : listing.records) {
    nlohmann::json& object = out.emplace_back(KeyJson(row.space(), row.key()));
    if (shown.value) SetBytes(&object, "value", row.value());
    if (shown.expiry) object[kExpiryMember] = row.expires_at_millis();
    object["routingValue"] = row.routing_value();
    object["shardKey"] = row.has_int_key() ? nlohmann::json(row.int_key()) : nlohmann::json();
    if (row.has_string_key()) SetBytes(&object, "shardKey", row.string_key());
  }
  if (out.empty()) return out;
  if (listing.truncated) out.back()["truncated"] = true;
  if (!listing.next_page_token.empty()) out.back()["nextPageToken"] = listing.next_page_token;
  return out;
}

Cell ShardKeyCell(const v1::Record& row) {
  if (row.has_string_key()) return text::Printable(row.string_key(), kShownCellBytes);
  return row.has_int_key() ? Cell(row.int_key()) : None();
}

Table ScanTable(const ScanListing& listing, ScanColumns shown) {
  std::vector<Column> columns = {"SPACE", "KEY"};
  if (shown.shard_key) columns.insert(columns.begin(), "SHARD-KEY");
  if (shown.expiry) columns.emplace_back("EXPIRES");
  if (shown.value) columns.emplace_back("VALUE");
  Table table(std::move(columns));
  for (const v1::Record& row : listing.records) {
    std::vector<Cell> cells = {row.space(), text::Printable(row.key(), kMaxRecordKeyBytes)};
    if (shown.shard_key) cells.insert(cells.begin(), ShardKeyCell(row));
    if (shown.expiry) cells.emplace_back(ExpiryText(row.expires_at_millis()));
    if (shown.value) cells.emplace_back(text::Printable(row.value(), kShownCellBytes));
    table.Row(std::move(cells));
  }
  return table;
}

}  // namespace

nlohmann::json KeyJson(const std::string& space, const std::string& key) {
  nlohmann::json out = {{"space", space}};
  SetBytes(&out, "key", key);
  return out;
}

nlohmann::json ValueJson(const api::v1::GetResponse& record, bool has_ttl) {
  nlohmann::json out;
  SetBytes(&out, "value", record.value());
  if (has_ttl || record.expires_at_millis() != kNeverExpires) {
    out[kExpiryMember] = record.expires_at_millis();
  }
  return out;
}

void PrintScan(Format format, const ScanListing& listing, ScanColumns shown) {
  for (const v1::Record& row : listing.records) {
    if (row.expires_at_millis() != kNeverExpires) shown.expiry = true;
  }
  if (format == Format::kJson) {
    PrintJson(ScanJson(listing, shown));
  } else {
    ScanTable(listing, shown).Print(format);
  }
  std::fflush(stdout);
  if (!listing.truncated) return;
  fmt::print(stderr, "Stopped at the limit of {}; {}\n", Count(listing.records.size(), "record"),
             listing.next_page_token.empty()
                 ? "there are more. Raise --limit, or use export."
                 : "continue with --page-token=" + listing.next_page_token);
}

}  // namespace etalon::ctl
