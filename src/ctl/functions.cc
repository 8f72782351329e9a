// The commands for stored functions: call, map-call and functions.
#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <system_error>
#include <utility>
#include <variant>

#include "common/text/byte_reader.h"
#include "common/text/utf8.h"
#include "ctl/commands.h"
#include "ctl/files/input_file.h"
#include "ctl/store_client.h"
#include "operator/plan/function_source.h"

namespace etalon::ctl {
namespace {

// A function chooses its error code and message, so they may hold control characters.
Status PrintableStatus(const Status& status) {
  constexpr std::size_t kShown = 4096;
  return {status.code(), status.reason(), text::Printable(status.message(), kShown), status.hint()};
}

std::string MapBucketName(const api::v1::MapResult& result) {
  if (result.level() == 0) return std::to_string(result.bucket());
  return fmt::format("{}/{}", result.bucket(), result.level());
}

// A result is copied, not parsed, so its numbers keep all their digits.
std::string MapResultJson(const api::v1::MapResult& result) {
  std::string outcome = "\"result\": " + result.result_json();
  if (result.has_error()) {
    const client::Error error = client::ErrorOf(result);
    const std::string code = error.function_code();
    nlohmann::json object = {
        {"code", CodeName(ToStatus(error).code())},
        {"reason", error.reason},
        {"message", error.message},
        {"functionCode", code.empty() ? nlohmann::json() : nlohmann::json(code)}};
    if (error.metadata.contains("traceback")) object["traceback"] = error.metadata.at("traceback");
    outcome = "\"error\": " + object.dump();
  }
  return fmt::format(R"({{"bucket": {}, "level": {}, {}}})", result.bucket(), result.level(),
                     outcome);
}

// Results are printed as they arrive, because all of them together may not fit into memory.
void PrintMapResult(Format format, const api::v1::MapResult& result, bool first) {
  if (format == Format::kJson) {
    std::printf("%s\n  %s", first ? "[" : ",", MapResultJson(result).c_str());
    return;
  }
  if (first) std::printf("%-10s  RESULT\n", "BUCKET");
  const std::string outcome =
      result.has_error() ? "error: " + PrintableStatus(ToStatus(client::ErrorOf(result))).ToString()
                         : result.result_json();
  std::printf("%-10s  %s\n", MapBucketName(result).c_str(), outcome.c_str());
}

Result<v1::FunctionSet> ReadModules(const std::string& directory) {
  std::map<std::string, std::string> files;
  std::size_t bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;
       it.increment(error)) {
    const std::string name = it->path().filename().string();
    if (!controller::IsModuleFile(name)) continue;
    // This fails for anything but a regular file, such as a pipe that would block.
    const std::uintmax_t size = it->file_size(error);
    if (error) return InvalidArgument(it->path().string() + " is not a readable, regular file");
    bytes += size;
    if (std::string excess = controller::CheckSourceSize(files.size() + 1, bytes); !excess.empty())
      return InvalidArgument(std::move(excess), Reason::kTooLarge);
    ETALON_ASSIGN_OR_RETURN(auto input, InputFile::Open(it->path().string()));
    ETALON_ASSIGN_OR_RETURN(
        files[name],
        text::ByteReader(std::move(input)).ReadAll(controller::kMaxFunctionSourceBytes));
  }
  if (error) return NotFound("the directory " + directory + " cannot be read: " + error.message());
  if (files.empty()) return NotFound("the directory " + directory + " has no *.lua file");
  controller::FunctionSource source = controller::SourceOfFiles(directory, files);
  if (!source.reason.empty()) return InvalidArgument(source.message, Reason::kInvalidCfg);
  return std::move(source.functions);
}

// The leader that has the newest version of the functions, or else any replica that responds.
Result<const Replica*> ChooseStorage(const Target& target) {
  const auto rank = [](const Replica& replica) {
    return std::pair(replica.info->leader(), replica.info->functions_version());
  };
  const Replica* best = nullptr;
  for (const Replica& replica : target.replicas()) {
    if (replica.info && (best == nullptr || rank(replica) > rank(*best))) best = &replica;
  }
  if (best != nullptr) return best;
  return Unavailable(Reason::kUnreachableReplicaset,
                     "no storage is reachable; check 'etalonctl status'");
}

Result<v1::FunctionSet> RequestFunctions(Target& target, const v1::FunctionsRequest& request) {
  ETALON_RETURN_IF_ERROR(target.ObserveLeaders());
  ETALON_ASSIGN_OR_RETURN(const Replica* replica, ChooseStorage(target));
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*replica));
  Result<v1::FunctionSet> functions = storage->Functions(request, target.timeout());
  if (functions.ok()) return functions;
  if (functions.status().code() != Code::kUnimplemented) return PrintableStatus(functions.status());
  return Status(Code::kUnimplemented, Reason::kNone,
                replica->name + " runs a version without stored functions; upgrade the " +
                    "collection to 0.2.0 or later");
}

Table DeclarationTable(const v1::FunctionSet& functions) {
  Table table({"FUNCTION", {"ACCESS", "readOnly"}});
  for (const v1::FunctionDeclaration& function : functions.declarations()) {
    table.Row({function.name(),
               Cell(function.read_only() ? "read-only" : "read-write", function.read_only())});
  }
  return table;
}

client::Status RunMapCall(client::Client& store, const MapCallOptions& options,
                          const std::function<void(const api::v1::MapResult&)>& on_result) {
  const auto buckets =
      options.buckets.empty() ? client::Buckets::All() : client::Buckets::Only(options.buckets);
  if (options.write) return store.MapWrite(buckets, options.function, options.args, {}, on_result);
  auto results = store.MapRead(buckets, options.function, options.args);
  for (const api::v1::MapResult& result : results) on_result(result);
  if (const auto& error = results.error()) return *error;
  return std::monostate();
}

}  // namespace

Status CallStored(Target& target, const v1::Target& key, const std::string& function,
                  const std::string& args, v1::Mode mode) {
  api::v1::Request request;
  api::v1::CallRequest* call = request.mutable_function();
  *call->mutable_sharding_key() = ToShardingKey(key);
  call->set_function(function);
  call->set_args_json(args);
  call->mutable_read()->set_mode(ToReadMode(mode));
  ETALON_ASSIGN_OR_RETURN(const auto store,
                          StoreClient::Open(target, StoreClient::Use::kInteractive));
  const Result<api::v1::Response> response = store->Execute(request);
  if (!response.ok()) return PrintableStatus(response.status());
  std::printf("%s\n", response->function().result_json().c_str());
  return OkStatus();
}

Status MapCall(Target& target, Format format, const MapCallOptions& options) {
  ETALON_RETURN_IF_ERROR(target.Connect());
  ETALON_ASSIGN_OR_RETURN(const auto store,
                          StoreClient::Open(target, StoreClient::Use::kInteractive));
  std::uint64_t count = 0;
  std::uint64_t failed = 0;
  Status first_failure;
  const client::Status ended =
      RunMapCall(store->client(), options, [&](const api::v1::MapResult& result) {
        PrintMapResult(format, result, count++ == 0);
        if (result.has_error() && failed++ == 0)
          first_failure =
              ToStatus(client::ErrorOf(result)).Annotate("bucket " + MapBucketName(result));
      });
  if (format == Format::kJson && count > 0) std::printf("\n]\n");
  std::fflush(stdout);
  if (!ended.ok()) return PrintableStatus(ToStatus(ended.error()));
  if (failed == 0) return OkStatus();
  return PrintableStatus(first_failure.Annotate(
      fmt::format("the function failed on {} of {}", failed, Count(count, "bucket"))));
}

Status ShowFunctions(Target& target, Format format) {
  ETALON_ASSIGN_OR_RETURN(const v1::FunctionSet functions, RequestFunctions(target, {}));
  Table shards({"SHARD", "VERSION"});
  for (const std::string& shard : target.Shards()) {
    const Result<const Replica*> leader = target.Leader(shard);
    shards.Row({shard, leader.ok() ? Cell((*leader)->info->functions_version()) : Unknown()});
  }
  const Table declarations = DeclarationTable(functions);
  const std::string list =
      functions.declarations().empty()
          ? "There are no stored functions.\n"
          : fmt::format("Version {}:\n{}", functions.version(), declarations.Text());
  if (format == Format::kTable) {
    std::printf("%s\n%s", shards.Text().c_str(), list.c_str());
  } else {
    PrintJson({{"version", functions.version()},
               {"shards", shards.Json()},
               {"functions", declarations.Json()}});
  }
  return OkStatus();
}

Status CheckFunctions(Target& target, Format format, const std::string& directory) {
  v1::FunctionsRequest request;
  ETALON_ASSIGN_OR_RETURN(*request.mutable_check(), ReadModules(directory));
  ETALON_ASSIGN_OR_RETURN(const v1::FunctionSet functions, RequestFunctions(target, request));
  const Table declarations = DeclarationTable(functions);
  const int modules = request.check().modules_size();
  PrintResult(format,
              fmt::format("{}Checked {}; nothing was changed.", declarations.Text(),
                          Count(modules, "module")),
              {{"modules", modules}, {"functions", declarations.Json()}});
  return OkStatus();
}

}  // namespace etalon::ctl
