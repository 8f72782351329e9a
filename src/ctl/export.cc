#include <fmt/format.h>

#include <cstdio>
#include <utility>
#include <variant>

#include "ctl/commands.h"
#include "ctl/files/output_file.h"
#include "ctl/progress_bar.h"
#include "ctl/schema.h"
#include "ctl/store_client.h"

namespace etalon::ctl {
namespace {

Record FromMessage(api::v1::Record message) {
  const api::v1::ShardingKey& key = message.sharding_key();
  Record record{RoutingValue(key.routing_value()), message.space(), message.key(),
                std::move(*message.mutable_value())};
  if (key.has_text()) record.shard_key = key.text();
  if (key.has_raw()) record.shard_key = key.raw();
  if (key.has_int_()) record.shard_key = key.int_();
  return record;
}

// The part of the buckets that the scan has finished when it returns `record`.
double ScannedFraction(const Schema& schema, const Record& record) {
  const ShardKey hashed = RoutingValueOf(schema, record.shard_key);
  const auto* value = std::get_if<RoutingValue>(&hashed);
  if (value == nullptr) return 0;
  return static_cast<double>(value->value() % schema.bucket_count) / schema.bucket_count;
}

// Returns the number of records.
Result<std::uint64_t> WriteRecords(Target& target, const std::string& space, OutputFile* out) {
  ETALON_ASSIGN_OR_RETURN(const Schema schema, FetchSchema(target));
  if (!space.empty()) ETALON_RETURN_IF_ERROR(CheckSpace(schema.spaces, space));
  ETALON_ASSIGN_OR_RETURN(const auto store, StoreClient::Open(target, StoreClient::Use::kBulk));
  auto scan = store->client().ScanAll(space);
  ProgressBar bar;
  std::uint64_t records = 0;
  for (api::v1::Record& message : scan) {
    const Record record = FromMessage(std::move(message));
    ETALON_RETURN_IF_ERROR(out->Write(EnvelopeLine(record)));
    bar.Update(ScannedFraction(schema, record), ++records);
  }
  if (!scan.error()) return records;
  const Status status = ToStatus(*scan.error());
  if (status.reason() != Reason::kFormatTooOld) return status;
  return Status(Code::kUnimplemented, Reason::kNone,
                "a storage runs a version without export; finish the upgrade to 0.2.0 or later");
}

}  // namespace

Status Export(Target& target, Format format, const std::string& space, const std::string& file) {
  ETALON_ASSIGN_OR_RETURN(const auto out, OutputFile::Create(file));
  ETALON_ASSIGN_OR_RETURN(const std::uint64_t records, WriteRecords(target, space, out.get()));
  ETALON_RETURN_IF_ERROR(out->Commit());
  const std::string line = fmt::format("Exported {}.", Count(records, "record"));
  if (file == "-") {
    std::fprintf(stderr, "%s\n", line.c_str());
  } else {
    PrintResult(format, line, {{"records", records}, {"file", file}});
  }
  return OkStatus();
}

}  // namespace etalon::ctl
