#include <absl/time/clock.h>
#include <fmt/format.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/text/text_reader.h"
#include "ctl/commands.h"
#include "ctl/files/input_file.h"
#include "ctl/import_findings.h"
#include "ctl/ordered_writer.h"
#include "ctl/progress_bar.h"
#include "ctl/schema.h"
#include "ctl/store_client.h"

namespace etalon::ctl {
namespace {

// The client gives each write a request ID, so a retried insert does not take its own first attempt
// for an existing record.
api::v1::Request PutRequest(const Record& record, const ImportOptions& options) {
  api::v1::Request request;
  api::v1::WriteRequest* put =
      options.skip_existing ? request.mutable_insert() : request.mutable_put();
  *put->mutable_sharding_key() = ToShardingKey(record.shard_key);
  put->set_space(record.space);
  put->set_key(record.key);
  put->set_value(record.value);
  // A record that looks expired is written too, so that a wrong clock here cannot lose it.
  return WithWriteOptions(std::move(request), record.expires_at_millis
                                                  ? ExpiryAt(*record.expires_at_millis)
                                                  : options.ttl);
}

Result<ReadOptions> CompleteOptions(ReadOptions options, const std::optional<Schema>& schema) {
  const bool documents = !options.key_field.empty();
  if (schema) {
    options.key_type = schema->key_type;
    options.spaces = schema->spaces;
    for (const auto& [space, millis] : schema->default_ttl_millis) options.ttl_spaces.insert(space);
    if (options.shard_key_field.empty()) options.shard_key_field = schema->shard_key_field;
    if (documents) ETALON_RETURN_IF_ERROR(CheckSpace(schema->spaces, options.space));
  }
  if (documents && options.shard_key_field.empty()) {
    return InvalidArgument(
        "the field of the sharding key is unknown; pass --data, --collection, --router or "
        "--shard-key-field");
  }
  return options;
}

void PrintImportWarnings(const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings)
    fmt::print(stderr, "etalonctl: warning: {}\n", warning);
}

// Passes each record and its line to `take`, until that returns false. Prints the warnings about
// them, also after a failure, and adds their counts to `result`.
Status ReadRecords(const ImportOptions& options, const std::optional<Schema>& schema,
                   std::unique_ptr<InputFile> file, nlohmann::json* result,
                   const std::function<bool(Record, std::uint64_t)>& take) {
  ETALON_ASSIGN_OR_RETURN(ReadOptions read, CompleteOptions(options.read, schema));
  read.require_ttl = options.ttl.has_value();
  const InputFile& source = *file;
  ETALON_ASSIGN_OR_RETURN(auto input,
                          text::TextReader::Open(std::move(file), source.name(), options.encoding));
  ETALON_ASSIGN_OR_RETURN(RecordReader reader, RecordReader::Open(&input, std::move(read)));
  std::optional<ProgressBar> bar(std::in_place);
  ImportFindings findings(
      {.first_wins = options.skip_existing, .with_ttl = options.ttl.has_value()});
  Status status;
  for (std::uint64_t count = 1;; ++count) {
    Result<std::optional<Record>> record = reader.Next();
    status = record.status();
    if (!record.ok() || !*record) break;
    findings.Add(**record, reader.line(), absl::ToUnixMillis(absl::Now()));
    if (!take(**std::move(record), reader.line())) break;
    bar->Update(source.ReadFraction() * input.ConsumedFraction(), count);
  }
  bar.reset();
  PrintImportWarnings(reader.Warnings());
  PrintImportWarnings(findings.Warnings());
  findings.AddCounts(result);
  ETALON_RETURN_IF_ERROR(status);
  if (const auto line = reader.truncated_line()) {
    fmt::print(stderr,
               "etalonctl: warning: the input is incomplete, because scan stopped at its --limit "
               "in line {}. To copy all records, use export --shard-key\n",
               *line);
  }
  return OkStatus();
}

}  // namespace

Status CheckImport(Target* target, Format format, const ImportOptions& options) {
  ETALON_ASSIGN_OR_RETURN(auto file, InputFile::Open(options.file));
  std::optional<Schema> schema;
  if (target != nullptr) {
    auto fetched = FetchSchema(*target);
    if (fetched.status().code() != Code::kUnimplemented) {
      ETALON_ASSIGN_OR_RETURN(schema, std::move(fetched));
    }
  }
  std::uint64_t records = 0;
  nlohmann::json result = {{"dryRun", true}, {"checkedSchema", schema.has_value()}};
  ETALON_RETURN_IF_ERROR(
      ReadRecords(options, schema, std::move(file), &result, [&](const Record&, std::uint64_t) {
        ++records;
        return true;
      }));
  result["records"] = records;
  PrintResult(format,
              fmt::format("Checked {}; nothing was written.{}", Count(records, "record"),
                          schema ? "" : " Spaces and the sharding key type were not checked."),
              result);
  return OkStatus();
}

Status Import(Target& target, Format format, const ImportOptions& options) {
  ETALON_ASSIGN_OR_RETURN(auto file, InputFile::Open(options.file));
  const std::string name = file->name();
  // Envelopes need no schema, so they also go to routers that are old or still starting.
  const Result<Schema> fetched = FetchSchema(target);
  if (!options.read.key_field.empty() || target.routers().empty() ||
      IsSecurityFailure(fetched.status()))
    ETALON_RETURN_IF_ERROR(fetched.status());
  const auto schema = fetched.ok() ? std::optional(*fetched) : std::nullopt;

  ETALON_ASSIGN_OR_RETURN(const auto store, StoreClient::Open(target, StoreClient::Use::kBulk));
  OrderedWriter writer(
      [&](const Record& record, OrderedWriter::Done done) {
        store->Submit(PutRequest(record, options), std::move(done));
      },
      // A keyless record, and every record of format 1, is shared by all keys of its routing value.
      [&](const ShardKey& key) { return schema ? RoutingValueOf(*schema, key) : key; },
      options.skip_existing ? OrderedWriter::Winner::kFirst : OrderedWriter::Winner::kLast);
  nlohmann::json result;
  Status status = ReadRecords(
      options, schema, std::move(file), &result,
      [&](Record record, std::uint64_t line) { return writer.Add(std::move(record), line); });
  const OrderedWriter::Outcome outcome = writer.Finish();
  if (const Status& failed = outcome.status; !failed.ok()) {
    status = text::FileError(name, outcome.line,
                             Status(failed.code(), failed.reason(), failed.ToString()));
  }
  std::string summary = "Imported " + Count(outcome.written, "record");
  result["records"] = outcome.written;
  if (options.skip_existing) {
    summary += " and skipped " + Count(outcome.skipped, "existing record");
    result["skipped"] = outcome.skipped;
  }
  summary += status.ok() ? "." : " before the error. It is safe to import the file again.";
  PrintResult(format, summary, result);
  return status;
}

}  // namespace etalon::ctl
