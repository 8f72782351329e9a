// The conformance adapter: runs the requests on standard input, one JSON object per line,
// concurrently through the public API, and writes one line for each. clients/conformance/run.py
// drives it.

#include <google/protobuf/util/json_util.h>

#include <chrono>
#include <concepts>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <future>
#include <iostream>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "etalon/client.h"

namespace {

namespace api = etalon::api::v1;
using etalon::client::Buckets;
using etalon::client::CallOptions;
using etalon::client::Client;
using etalon::client::Error;
using etalon::client::ErrorType;
using etalon::client::Expiry;
using etalon::client::Result;
using nlohmann::json;

constexpr int kInvalidArgumentCode = 3;

Error BadInput(const std::string& message) {
  return {ErrorType::kInvalidArgument, kInvalidArgumentCode, "MALFORMED", message, {}};
}

std::optional<Error> Parse(const json& request, google::protobuf::Message* message) {
  const auto status = google::protobuf::util::JsonStringToMessage(request.dump(), message);
  if (status.ok()) return std::nullopt;
  return BadInput(status.ToString());
}

void Print(const json& id, const char* field, const std::string& value) {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  std::cout << R"({"id":)" << id << R"(,")" << field << R"(":)" << value << "}\n" << std::flush;
}

void Reply(const json& id, const google::protobuf::Message& response) {
  std::string text;
  static_cast<void>(google::protobuf::util::MessageToJsonString(response, &text));
  Print(id, "response", text);
}

void Reply(const json& id, const Error& error) {
  json object = {{"type", ErrorTypeName(error.type)},
                 {"code", error.code},
                 {"reason", error.reason},
                 {"message", error.message},
                 {"metadata", error.metadata}};
  if (error.request_id) object["request_id"] = etalon::client::FormatRequestId(*error.request_id);
  Print(id, "error", object.dump(-1, ' ', false, json::error_handler_t::replace));
}

// Null if `op` is not a single call.
google::protobuf::Message* SelectCall(const std::string& op, api::Request* request) {
  if (op == "get") return request->mutable_get();
  if (op == "put") return request->mutable_put();
  if (op == "insert") return request->mutable_insert();
  if (op == "update") return request->mutable_update();
  if (op == "delete") return request->mutable_delete_();
  if (op == "txn") return request->mutable_txn();
  if (op == "call") return request->mutable_function();
  return nullptr;
}

void ReplyToCall(const json& id, const Result<api::Response>& result) {
  if (!result.ok()) return Reply(id, result.error());
  if (result->has_get()) return Reply(id, result->get());
  if (result->has_function()) return Reply(id, result->function());
  Reply(id, result->write());
}

void BatchGet(Client& client, const json& id, const json& input, const CallOptions& options) {
  api::BatchGetRequest request;
  if (const auto error = Parse(input, &request)) return Reply(id, *error);
  const auto values =
      client.BatchGet({request.requests().begin(), request.requests().end()}, options);
  if (!values.ok()) return Reply(id, values.error());
  api::BatchGetResponse response;
  for (const std::optional<std::string>& value : *values) {
    api::GetResponse* get = response.add_responses();
    get->set_found(value.has_value());
    get->set_value(value.value_or(""));
  }
  Reply(id, response);
}

void Scan(Client& client, const json& id, const json& input, const CallOptions& options) {
  api::ScanRequest request;
  if (const auto error = Parse(input, &request)) return Reply(id, *error);
  api::ScanResponse response;
  const bool all = request.scope_case() == api::ScanRequest::SCOPE_NOT_SET;
  auto records = all ? client.ScanAll(request, options) : client.Scan(request, options);
  for (api::Record& record : records) *response.add_records() = std::move(record);
  if (records.error()) return Reply(id, *records.error());
  Reply(id, response);
}

void MapCall(Client& client, const json& id, const json& input, CallOptions options,
             bool no_buckets) {
  api::MapCallRequest request;
  if (const auto error = Parse(input, &request)) return Reply(id, *error);
  if (request.has_request_id()) options.request_id = request.request_id();
  const auto& numbers = request.buckets();
  Buckets buckets =
      numbers.empty() ? Buckets::All() : Buckets::Only({numbers.begin(), numbers.end()});
  if (no_buckets) buckets = Buckets::Only({});
  api::MapCallResponse response;
  if (request.write()) {
    auto written = client.MapWrite(buckets, request.function(), request.args_json(), options);
    if (written.error) return Reply(id, *written.error);
    for (api::MapResult& result : written.results) *response.add_results() = std::move(result);
  } else {
    auto results = client.MapRead(buckets, request.function(), request.args_json(), options);
    for (api::MapResult& result : results) *response.add_results() = std::move(result);
    if (results.error()) return Reply(id, *results.error());
  }
  Reply(id, response);
}

void Watch(Client& client, const json& id, const json& input, const CallOptions& options,
           int events) {
  api::WatchRequest request;
  if (const auto error = Parse(input, &request)) return Reply(id, *error);
  api::WatchResponse response;
  auto batches = client.Watch(request, options);
  for (etalon::client::ChangeBatch& batch : batches) {
    for (etalon::client::ChangeEvent& event : batch.events) {
      api::ChangeEvent* out = response.add_events();
      out->set_time_millis(event.time_millis);
      for (etalon::client::Change& change : event.changes) {
        change.record.set_sharding_key_index(out->sharding_keys_size());
        *out->add_sharding_keys() = std::move(change.sharding_key);
        *out->add_changes() = std::move(change.record);
      }
    }
    response.set_resume_token(batch.token);
    if (response.events_size() >= events) break;
  }
  if (const std::optional<Error>& error = batches.error()) return Reply(id, *error);
  Reply(id, response);
}

Expiry ExpiryOf(const api::Expiry& expiry) {
  using std::chrono::milliseconds;
  if (expiry.never()) return Expiry::Never();
  if (expiry.keep()) return Expiry::Keep();
  if (!expiry.has_at_millis()) return Expiry::After(milliseconds(expiry.ttl_millis()));
  return Expiry::At(std::chrono::sys_time<milliseconds>(milliseconds(expiry.at_millis())));
}

std::optional<Expiry> ExpiryOf(const api::Change& change) {
  return change.has_expiry() ? std::optional(ExpiryOf(change.expiry())) : std::nullopt;
}

etalon::client::KeyRange RangeOf(const api::KeyRange& range) {
  return {range.start(), range.end(), range.prefix()};
}

etalon::client::RangeOptions ScanOf(const api::ScanPageRequest& request) {
  return {RangeOf(request.range()), request.reverse(), request.keys_only(), request.limit(),
          request.page_token()};
}

// `T` is the result of a write: nothing, whether it found a record, or the previous value.
template <class T>
Result<api::MutateResponse> Written(const Result<T>& result) {
  if (!result.ok()) return result.error();
  api::MutateResponse response;
  if constexpr (std::same_as<T, bool>) {
    response.add_previous()->set_found(*result);
  } else if constexpr (std::same_as<T, std::optional<std::string>>) {
    response.add_previous()->set_found(result->has_value());
    response.mutable_previous(0)->set_value(result->value_or(""));
  }
  return response;
}

// `T` is the result of an increment or of a touch.
template <class T>
Result<api::MutateResponse> Updated(const Result<T>& result) {
  if (!result.ok()) return result.error();
  api::MutateResponse response;
  if constexpr (std::same_as<T, bool>) {
    response.add_touched(*result);
  } else {
    response.add_counters(*result);
  }
  return response;
}

Result<api::MutateResponse> Change(Client& client, const api::MutateRequest& request,
                                   const CallOptions& options) {
  if (request.changes_size() != 1) return BadInput("the op 'change' takes one change");
  const api::ShardingKey& owner = request.sharding_key();
  const api::Change& change = request.changes(0);
  const std::string& space = change.space();
  const std::string& key = change.key();
  if (change.delete_all()) return Written(client.DeleteAll(owner, options));
  if (change.has_delete_range())
    return Written(client.DeleteRange(owner, space, RangeOf(change.delete_range()), options));
  if (change.previous() == api::PREVIOUS_FOUND)
    return Written(client.Remove(owner, space, key, options));
  const bool get = change.previous() == api::PREVIOUS_VALUE;
  if (change.delete_()) {
    return get ? Written(client.GetAndDelete(owner, space, key, options))
               : Written(client.Delete(owner, space, key, options));
  }
  const std::optional<Expiry> expiry = ExpiryOf(change);
  if (change.has_increment()) {
    return Updated(client.Increment(owner, space, key, change.increment(), expiry, options));
  }
  if (change.touch()) return Updated(client.Touch(owner, space, key, expiry, options));
  if (get) return Written(client.GetAndPut(owner, space, key, change.put(), expiry, options));
  const auto write = [&](const auto&... rest) {
    if (change.has_insert()) return client.Insert(owner, space, key, change.insert(), rest...);
    if (change.has_update()) return client.Update(owner, space, key, change.update(), rest...);
    return client.Put(owner, space, key, change.put(), rest...);
  };
  return Written(expiry ? write(*expiry, options) : write(options));
}

Result<api::MutateResponse> Mutate(Client& client, const api::MutateRequest& request,
                                   const CallOptions& options) {
  etalon::client::Transaction txn(request.sharding_key());
  for (const api::Condition& condition : request.conditions()) {
    if (condition.has_equals()) {
      txn.IfEquals(condition.space(), condition.key(), condition.equals());
    } else if (condition.exists()) {
      txn.IfExists(condition.space(), condition.key());
    } else {
      txn.IfMissing(condition.space(), condition.key());
    }
  }
  for (const api::Change& change : request.changes()) {
    if (change.delete_all()) {
      txn.DeleteAll();
    } else if (change.has_delete_range()) {
      txn.DeleteRange(change.space(), RangeOf(change.delete_range()));
    } else if (change.delete_()) {
      txn.Delete(change.space(), change.key());
    } else if (change.has_increment()) {
      txn.Increment(change.space(), change.key(), change.increment(), ExpiryOf(change));
    } else if (change.touch()) {
      txn.Touch(change.space(), change.key(), ExpiryOf(change));
    } else if (change.has_expiry()) {
      txn.Put(change.space(), change.key(), change.put(), ExpiryOf(change.expiry()));
    } else {
      txn.Put(change.space(), change.key(), change.put());
    }
  }
  return client.Mutate(txn, options);
}

Result<api::GetResponse> GetRecord(Client& client, const api::GetRequest& request,
                                   const CallOptions& options) {
  return client.GetRecord(request.sharding_key(), request.space(), request.key(), options);
}

Result<api::ScanPageResponse> ScanPage(Client& client, const api::ScanPageRequest& request,
                                       const CallOptions& options) {
  return client.ScanPage(request.sharding_key(), request.space(), ScanOf(request), options);
}

Result<api::ScanResponse> ScanRange(Client& client, const api::ScanPageRequest& request,
                                    const CallOptions& options) {
  auto records =
      client.ScanRange(request.sharding_key(), request.space(), ScanOf(request), options);
  api::ScanResponse response;
  for (const api::PageRecord& record : records) {
    api::Record* out = response.add_records();
    *out->mutable_sharding_key() = request.sharding_key();
    out->set_space(request.space());
    out->set_key(record.key());
    out->set_value(record.value());
    out->set_expires_at_millis(record.expires_at_millis());
  }
  if (const std::optional<Error>& error = records.error()) return *error;
  return response;
}

using BlockingOp = std::function<void(Client&, const json&, const json&, const CallOptions&)>;

// Parses the request of `method`, and replies with its result.
template <class Request, class Response>
BlockingOp OpOf(Result<Response> (*method)(Client&, const Request&, const CallOptions&)) {
  return [method](Client& client, const json& id, const json& input, CallOptions options) {
    Request request;
    if (const auto error = Parse(input, &request)) return Reply(id, *error);
    if constexpr (std::same_as<Request, api::MutateRequest>) {
      if (request.has_request_id()) options.request_id = request.request_id();
    } else {
      options.read = request.read();
    }
    const Result<Response> response = method(client, request, options);
    if (!response.ok()) return Reply(id, response.error());
    Reply(id, *response);
  };
}

void NewRequestId(Client& client, const json& id, const json& input) {
  api::RequestId wanted;
  if (const auto error = Parse(input, &wanted)) return Reply(id, *error);
  const std::chrono::milliseconds ttl(wanted.ttl_millis());
  const api::RequestId made = ttl.count() == 0 ? client.NewRequestId() : client.NewRequestId(ttl);
  Print(id, "response", json{{"text", etalon::client::FormatRequestId(made)}}.dump());
}

// Starts one request. The future is ready once its line has been written.
std::future<void> Start(Client& client, json line) {
  const json id = line.value("id", json());
  const std::string op = line.value("op", "");
  const json input = line.contains("request") ? std::move(line["request"]) : json::object();
  CallOptions options;
  if (const json timeout = line.value("timeout_ms", json()); timeout.is_number())
    options.timeout = std::chrono::milliseconds(timeout.get<std::int64_t>());
  if (const json text = line.value("request_id_text", json()); text.is_string()) {
    const auto parsed = etalon::client::ParseRequestId(text.get<std::string>());
    if (!parsed.ok())
      return std::async(std::launch::async, [id, parsed] { Reply(id, parsed.error()); });
    options.request_id = *parsed;
  }

  if (op == "new_request_id")
    return std::async(std::launch::async, NewRequestId, std::ref(client), id, input);
  if (op == "map_call") {
    return std::async(std::launch::async, MapCall, std::ref(client), id, input, options,
                      line.value("no_buckets", false));
  }
  if (op == "watch") {
    return std::async(std::launch::async, Watch, std::ref(client), id, input, options,
                      line.value("events", 0));
  }
  static const std::map<std::string, BlockingOp> kBlockingOps = {
      {"batch_get", BatchGet},        {"change", OpOf(Change)}, {"get_record", OpOf(GetRecord)},
      {"mutate", OpOf(Mutate)},       {"scan", Scan},           {"scan_page", OpOf(ScanPage)},
      {"scan_range", OpOf(ScanRange)}};
  if (const auto found = kBlockingOps.find(op); found != kBlockingOps.end())
    return std::async(std::launch::async, found->second, std::ref(client), id, input, options);

  const auto replied = std::make_shared<std::promise<void>>();
  std::future<void> future = replied->get_future();
  const auto done = [id, replied](const Result<api::Response>& result) {
    ReplyToCall(id, result);
    replied->set_value();
  };
  api::Request request;
  google::protobuf::Message* call = SelectCall(op, &request);
  if (call == nullptr) {
    done(BadInput("unknown op '" + op + "'"));
  } else if (const auto error = Parse(input, call)) {
    done(*error);
  } else {
    client.Submit(std::move(request), options, done);
  }
  return future;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: etalon-conformance ADDR[,ADDR...]\n";
    return 2;
  }
  std::vector<std::string> addresses;
  std::istringstream list(argv[1]);
  for (std::string address; std::getline(list, address, ',');) addresses.push_back(address);
  etalon::client::Options options;
  // With a Secret, the list of addresses may be empty.
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet.
  if (const char* secret = std::getenv("ETALON_SECRET_DIR")) options.secret_directory = secret;
  const auto client = Client::Connect(addresses, options);
  if (!client.ok()) {
    std::cerr << client.error().ToString() << "\n";
    return 2;
  }

  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);
  std::list<std::future<void>> running;
  const auto finished = [](const std::future<void>& future) {
    return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  };
  int exit_code = 0;
  for (std::string text; std::getline(std::cin, text);) {
    json line = json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (!line.is_object() || !line.value("op", json()).is_string()) {
      std::cerr << "each line must be a JSON object with an op\n";
      exit_code = 2;
      break;
    }
    while (!running.empty() && finished(running.front())) running.pop_front();
    running.push_back(Start(**client, std::move(line)));
  }
  for (const std::future<void>& future : running) future.wait();
  return exit_code;
}
