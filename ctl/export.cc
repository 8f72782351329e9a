#include <fmt/format.h>

#include <cstdio>
#include <functional>
#include <utility>

#include "ctl/collection_scan.h"
#include "ctl/commands.h"
#include "ctl/files/output_file.h"
#include "ctl/progress_bar.h"
#include "ctl/schema.h"
#include "env/posix/os.h"
#include "rpc/client/router_pool.h"

namespace etalon::ctl {
namespace {

Record FromMessage(const v1::Record& message) {
  Record record{RoutingValue(message.routing_value()), message.space(), message.key(),
                message.value()};
  if (message.has_string_key()) record.shard_key = message.string_key();
  if (message.has_int_key()) record.shard_key = message.int_key();
  return record;
}

// Returns the number of records.
Result<std::uint64_t> WriteRecords(Target& target, const std::string& space, OutputFile* out) {
  ETALON_ASSIGN_OR_RETURN(const Schema schema, FetchSchema(target));
  if (!space.empty()) ETALON_RETURN_IF_ERROR(CheckSpace(schema.spaces, space));
  rpc::RouterPool routers(target.router_addresses(), OsSeed(), kBulkDeadline, target.addressee());
  const auto read = [&](v1::ClientCall call, std::function<void(Result<std::string>)> done) {
    routers.Read(std::move(call), [done = std::move(done)](const Status& status, std::string page) {
      done(status.ok() ? Result<std::string>(std::move(page)) : Result<std::string>(status));
    });
  };
  ProgressBar bar;
  std::uint64_t records = 0;
  const auto write = [&](const v1::ScanResult& page, double fraction) {
    for (const v1::Record& record : page.records())
      ETALON_RETURN_IF_ERROR(out->Write(EnvelopeLine(FromMessage(record))));
    records += page.records_size();
    bar.Update(fraction, records);
    return OkStatus();
  };
  ETALON_RETURN_IF_ERROR(ScanCollection(schema.bucket_count, space, read, write));
  return records;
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
