#include <google/protobuf/util/json_util.h>

#include <charconv>
#include <cstdio>
#include <memory>

#include "common/random.h"
#include "common/text/text_reader.h"
#include "ctl/commands.h"
#include "ctl/files/expiry.h"
#include "ctl/files/input_file.h"
#include "ctl/record_output.h"
#include "ctl/schema.h"
#include "ctl/store_client.h"
#include "ctl/untyped_write.h"
#include "env/posix/os.h"
#include "proto/functions.h"

namespace etalon::ctl {

namespace {

v1::ClientCall MakeCall(const v1::Target& key, v1::Mode mode, const std::string& function,
                        std::string args) {
  v1::ClientCall call;
  *call.mutable_target() = key;
  call.set_mode(mode);
  call.set_function(function);
  call.set_args(std::move(args));
  return call;
}

// Null if `type` is.
std::unique_ptr<google::protobuf::Message> NewMessage(FunctionTraits::MessageType type) {
  if (type == nullptr) return nullptr;
  return std::unique_ptr<google::protobuf::Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type())->New());
}

Result<std::string> Run(Target& target, v1::ClientCall call) {
  if (!IsRead(call.function()))
    *call.mutable_request() = ExpiringRequestId(Random(OsSeed()).NextId(), 1, CallTimeout(target));
  return CallRouter(target, call);
}

Result<api::v1::Response> RunTyped(Target& target, const api::v1::Request& request) {
  ETALON_ASSIGN_OR_RETURN(const auto store,
                          StoreClient::Open(target, StoreClient::Use::kInteractive));
  return store->Execute(request);
}

template <class Request>
void NameRecord(const v1::Target& key, const std::string& space, const std::string& record,
                Request* request) {
  *request->mutable_sharding_key() = ToShardingKey(key);
  request->set_space(space);
  request->set_key(record);
}

Status RecordNotFound(const std::string& space, const std::string& record) {
  return NotFound("record '" + record + "' does not exist in space " + space, Reason::kKeyNotFound);
}

Status RunWrite(Target& target, Format format, const api::v1::Request& request,
                const std::string& space, const std::string& record, const WriteOptions& options) {
  api::v1::Previous wanted = options.must_exist ? api::v1::PREVIOUS_FOUND : api::v1::PREVIOUS_NONE;
  if (options.previous) wanted = api::v1::PREVIOUS_VALUE;
  ETALON_ASSIGN_OR_RETURN(const api::v1::Response response,
                          RunTyped(target, WithWriteOptions(request, options.expiry, wanted)));
  api::v1::GetResponse previous;
  nlohmann::json result = KeyJson(space, record);
  if (wanted != api::v1::PREVIOUS_NONE) {
    if (response.mutate().previous_size() != 1)
      return Internal("cannot parse the router's response");
    previous = response.mutate().previous(0);
    result["found"] = previous.found();
  }
  if (options.must_exist && !previous.found()) return RecordNotFound(space, record);
  if (options.previous && previous.found()) {
    result["previous"] = ValueJson(previous, HasTtl(target, space));
    PrintResult(format, previous.value(), result);
  } else if (format == Format::kJson) {
    PrintJson(result);
  } else if (options.previous) {
    std::fputs("The record did not exist.\n", stderr);
  }
  return OkStatus();
}

// `change` is an increment or a touch.
Result<api::v1::MutateResponse> RunUpdate(Target& target, const v1::Target& key,
                                          const std::string& space, const std::string& record,
                                          api::v1::Change change, const WriteOptions& options) {
  change.set_space(space);
  change.set_key(record);
  if (options.expiry) *change.mutable_expiry() = *options.expiry;
  ETALON_ASSIGN_OR_RETURN(const api::v1::Response response,
                          RunTyped(target, ChangeRequest(ToShardingKey(key), change)));
  const api::v1::MutateResponse& result = response.mutate();
  if ((change.touch() ? result.touched_size() : result.counters_size()) != 1)
    return Internal("cannot parse the router's response");
  return result;
}

}  // namespace

Result<v1::Target> ParseKey(Target& target, const std::string& text) {
  v1::Target key;
  ETALON_RETURN_IF_ERROR(target.Connect());
  if (text.rfind("bucket:", 0) == 0) {
    if (!target.data_dir().empty() || target.levels().bucket_count == 0) {
      // A user who is not an admin gets the levels from the routers.
      const Status observed = target.Observe();
      if (!IsSecurityFailure(observed) || target.levels().bucket_count == 0)
        ETALON_RETURN_IF_ERROR(observed);
    }
    ETALON_ASSIGN_OR_RETURN(const BucketId bucket, target.Bucket(text.substr(7)));
    // Routers know buckets of one level only.
    const std::uint8_t highest = target.levels().highest;
    ETALON_RETURN_IF_ERROR(CheckWhole(bucket, "the routers", highest, target.levels()));
    key.set_bucket(bucket.number);
    return key;
  }
  key.set_string_key(text);
  auto as_text = target.BucketOf(key);
  if (as_text.ok()) return key;
  if (as_text.status().code() != Code::kInvalidArgument) return as_text.status();
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size())
    return InvalidArgument(
        "the sharding key must be an integer, because shardBy.type is Int64, but it is '" + text +
        "'");
  key.set_int_key(value);
  return key;
}

Status Get(Target& target, Format format, const v1::Target& key, const std::string& space,
           const std::string& record, v1::Mode mode, GetOptions options) {
  api::v1::Request request;
  NameRecord(key, space, record, request.mutable_get());
  request.mutable_get()->mutable_read()->set_mode(ToReadMode(mode));
  ETALON_ASSIGN_OR_RETURN(const api::v1::Response response, RunTyped(target, request));
  const api::v1::GetResponse& result = response.get();
  if (!result.found()) return RecordNotFound(space, record);
  if (options.raw) {
    const std::string& value = result.value();
    if (std::fwrite(value.data(), 1, value.size(), stdout) == value.size() &&
        std::fflush(stdout) == 0)
      return OkStatus();
    return Internal("cannot write the value to standard output");
  }
  nlohmann::json found = KeyJson(space, record);
  found.update(ValueJson(result, options.expiry || HasTtl(target, space)));
  PrintResult(format, options.expiry ? ExpiryText(result.expires_at_millis()) : result.value(),
              found);
  return OkStatus();
}

Result<std::string> ReadValue(const std::string& file) {
  ETALON_ASSIGN_OR_RETURN(auto input, InputFile::Open(file));
  const std::string name = input->name();
  auto value = text::ByteReader(std::move(input)).ReadAll(kMaxRecordValueBytes);
  if (!value.ok()) return text::FileError(name, 1, value.status());
  return value;
}

Status Put(Target& target, Format format, const v1::Target& key, const std::string& function,
           const std::string& space, const std::string& record, const std::string& value,
           const WriteOptions& options) {
  api::v1::Request request;
  api::v1::WriteRequest* write = function == "insert"   ? request.mutable_insert()
                                 : function == "update" ? request.mutable_update()
                                                        : request.mutable_put();
  NameRecord(key, space, record, write);
  write->set_value(value);
  return RunWrite(target, format, request, space, record, options);
}

Status Delete(Target& target, Format format, const v1::Target& key, const std::string& space,
              const std::string& record, const WriteOptions& options) {
  api::v1::Request request;
  NameRecord(key, space, record, request.mutable_delete_());
  return RunWrite(target, format, request, space, record, options);
}

Status Increment(Target& target, Format format, const v1::Target& key, const std::string& space,
                 const std::string& record, std::int64_t by, const WriteOptions& options) {
  api::v1::Change change;
  change.set_increment(by);
  ETALON_ASSIGN_OR_RETURN(const auto result,
                          RunUpdate(target, key, space, record, change, options));
  // As text, like the value that get prints: many JSON parsers round 64-bit numbers.
  const std::string counter = std::to_string(result.counters(0));
  nlohmann::json json = KeyJson(space, record);
  json["value"] = counter;
  PrintResult(format, counter, json);
  return OkStatus();
}

Status Touch(Target& target, Format format, const v1::Target& key, const std::string& space,
             const std::string& record, const WriteOptions& options) {
  api::v1::Change change;
  change.set_touch(true);
  ETALON_ASSIGN_OR_RETURN(const auto result,
                          RunUpdate(target, key, space, record, change, options));
  if (!result.touched(0)) return RecordNotFound(space, record);
  if (format == Format::kJson) PrintJson(KeyJson(space, record));
  return OkStatus();
}

Status Call(Target& target, const v1::Target& key, const std::string& function,
            const std::string& args, v1::Mode mode) {
  const FunctionTraits& traits = TraitsOf(FunctionNamed(function));
  if (traits.function == Function::kStored) return CallStored(target, key, function, args, mode);
  // What this program does not know the router may; the arguments are its own affair.
  std::string bytes = args;
  if (const auto message = NewMessage(traits.args)) {
    const auto status =
        google::protobuf::util::JsonStringToMessage(args.empty() ? "{}" : args, message.get());
    if (!status.ok())
      return InvalidArgument("the arguments of '" + function +
                             "' are invalid: " + std::string(status.message()));
    bytes = message->SerializeAsString();
  }
  ETALON_ASSIGN_OR_RETURN(const std::string answer,
                          Run(target, MakeCall(key, mode, function, std::move(bytes))));
  const auto result = NewMessage(traits.result);
  std::string json;  // what is made is added to what is there
  if (result != nullptr && result->ParseFromString(answer)) {
    (void)google::protobuf::util::MessageToJsonString(*result, &json);
  }
  std::printf("%s\n", json.empty() ? "{}" : json.c_str());
  return OkStatus();
}

}  // namespace etalon::ctl
