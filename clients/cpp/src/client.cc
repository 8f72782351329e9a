#include "etalon/client.h"

#include <algorithm>
#include <new>

#include "changes.h"
#include "connect.h"
#include "dispatcher.h"
#include "errors.h"
#include "page_reader.h"
#include "pager.h"
#include "process.h"
#include "requests.h"
#include "streaming_call.h"
#include "watcher.h"

namespace etalon::client {
namespace {

using internal::Dispatcher;
using internal::OpenMapCall;
using internal::OpenScan;

template <class Request>
void SetRecord(const ShardingKey& sharding_key, std::string space, std::string key,
               Request* request) {
  *request->mutable_sharding_key() = sharding_key.proto();
  request->set_space(std::move(space));
  request->set_key(std::move(key));
}

// `select` is the accessor of put, insert or update.
api::v1::Request MakeWrite(api::v1::WriteRequest* (api::v1::Request::*select)(),
                           const ShardingKey& sharding_key, std::string space, std::string key,
                           std::string value) {
  api::v1::Request request;
  api::v1::WriteRequest* write = (request.*select)();
  SetRecord(sharding_key, std::move(space), std::move(key), write);
  write->set_value(std::move(value));
  return request;
}

// Makes `request` a mutate, and returns its only change.
api::v1::Change* SetChange(const ShardingKey& sharding_key, std::string space, std::string key,
                           const std::optional<Expiry>& expiry, api::v1::Request* request) {
  *request->mutable_mutate()->mutable_sharding_key() = sharding_key.proto();
  api::v1::Change* change = request->mutable_mutate()->add_changes();
  if (expiry) *change->mutable_expiry() = expiry->proto();
  return internal::Named(change, std::move(space), std::move(key));
}

Status StatusOf(const Result<api::v1::Response>& result) {
  return result.ok() ? Status(std::monostate()) : Status(result.error());
}

std::optional<std::string> TakeValue(api::v1::GetResponse* response) {
  if (!response->found()) return std::nullopt;
  return std::move(*response->mutable_value());
}

// Runs a mutate with one change, and returns what that reports about the previous record.
Result<std::optional<std::string>> Exchange(Dispatcher& dispatcher, api::v1::Request request,
                                            api::v1::Previous previous,
                                            const CallOptions& options) {
  request.mutable_mutate()->mutable_changes(0)->set_previous(previous);
  Result<api::v1::Response> response = dispatcher.Execute(std::move(request), options);
  if (!response.ok()) return response.error();
  if (response->mutate().previous_size() != 1) return internal::MismatchError();
  return TakeValue(response->mutable_mutate()->mutable_previous(0));
}

}  // namespace

Error ErrorOf(const api::v1::MapResult& result) { return internal::FromMessage(result.error()); }

Result<std::unique_ptr<Client>> Client::Connect(const std::vector<std::string>& addresses,
                                                Options options) {
  auto dispatcher = internal::OpenDispatcher(addresses, std::move(options));
  if (!dispatcher.ok()) return dispatcher.error();
  return std::unique_ptr<Client>(new Client(*std::move(dispatcher)));
}

Client::Client(std::shared_ptr<Dispatcher> dispatcher) : dispatcher_(std::move(dispatcher)) {}

Client::~Client() {
  Close();
  // The child of a fork must not run destructors that wait for the parent's threads.
  if (dispatcher_->session().CheckProcess())
    static_cast<void>(new (std::nothrow) std::shared_ptr<Dispatcher>(dispatcher_));
}

Result<std::optional<std::string>> Client::Get(const ShardingKey& sharding_key, std::string space,
                                               std::string key, const CallOptions& options) {
  Result<api::v1::GetResponse> record =
      GetRecord(sharding_key, std::move(space), std::move(key), options);
  if (!record.ok()) return record.error();
  return TakeValue(&*record);
}

Result<api::v1::GetResponse> Client::GetRecord(const ShardingKey& sharding_key, std::string space,
                                               std::string key, const CallOptions& options) {
  api::v1::Request request;
  SetRecord(sharding_key, std::move(space), std::move(key), request.mutable_get());
  Result<api::v1::Response> response = Execute(std::move(request), options);
  if (!response.ok()) return response.error();
  return std::move(*response->mutable_get());
}

Result<std::vector<std::optional<std::string>>> Client::BatchGet(
    std::vector<api::v1::GetRequest> requests, const CallOptions& options) {
  if (auto error = dispatcher_->CheckMayBlock()) return *std::move(error);
  api::v1::BatchGetRequest batch;
  for (api::v1::GetRequest& get : requests) {
    if (options.read && !get.has_read()) *get.mutable_read() = *options.read;
    *batch.add_requests() = std::move(get);
  }
  if (auto error = internal::CheckRequest(batch)) return *std::move(error);
  internal::StreamingCall call(&dispatcher_->session(), "BatchGet", options, /*whole=*/true);
  api::v1::BatchGetResponse response;
  if (const Result<bool> read = call.Read(batch, &response); !read.ok()) return read.error();
  call.Finish();
  if (response.responses_size() != batch.requests_size()) return internal::MismatchError();
  std::vector<std::optional<std::string>> values;
  values.reserve(requests.size());
  for (api::v1::GetResponse& get : *response.mutable_responses()) values.push_back(TakeValue(&get));
  return values;
}

Status Client::Put(const ShardingKey& sharding_key, std::string space, std::string key,
                   std::string value, const CallOptions& options) {
  return StatusOf(Execute(MakeWrite(&api::v1::Request::mutable_put, sharding_key, std::move(space),
                                    std::move(key), std::move(value)),
                          options));
}

Status Client::Insert(const ShardingKey& sharding_key, std::string space, std::string key,
                      std::string value, const CallOptions& options) {
  return StatusOf(Execute(MakeWrite(&api::v1::Request::mutable_insert, sharding_key,
                                    std::move(space), std::move(key), std::move(value)),
                          options));
}

Status Client::Update(const ShardingKey& sharding_key, std::string space, std::string key,
                      std::string value, const CallOptions& options) {
  return StatusOf(Execute(MakeWrite(&api::v1::Request::mutable_update, sharding_key,
                                    std::move(space), std::move(key), std::move(value)),
                          options));
}

Status Client::Delete(const ShardingKey& sharding_key, std::string space, std::string key,
                      const CallOptions& options) {
  api::v1::Request request;
  SetRecord(sharding_key, std::move(space), std::move(key), request.mutable_delete_());
  return StatusOf(Execute(std::move(request), options));
}

Status Client::Txn(const Transaction& transaction, const CallOptions& options) {
  Result<api::v1::Request> request = transaction.ToRequest();
  if (!request.ok()) return request.error();
  return StatusOf(Execute(*std::move(request), options));
}

Status Client::Put(const ShardingKey& sharding_key, std::string space, std::string key,
                   std::string value, const Expiry& expiry, const CallOptions& options) {
  api::v1::Request request;
  SetChange(sharding_key, std::move(space), std::move(key), expiry, &request)
      ->set_put(std::move(value));
  return StatusOf(Execute(std::move(request), options));
}

Status Client::Insert(const ShardingKey& sharding_key, std::string space, std::string key,
                      std::string value, const Expiry& expiry, const CallOptions& options) {
  api::v1::Request request;
  SetChange(sharding_key, std::move(space), std::move(key), expiry, &request)
      ->set_insert(std::move(value));
  return StatusOf(Execute(std::move(request), options));
}

Status Client::Update(const ShardingKey& sharding_key, std::string space, std::string key,
                      std::string value, const Expiry& expiry, const CallOptions& options) {
  api::v1::Request request;
  SetChange(sharding_key, std::move(space), std::move(key), expiry, &request)
      ->set_update(std::move(value));
  return StatusOf(Execute(std::move(request), options));
}

Result<std::optional<std::string>> Client::GetAndPut(const ShardingKey& sharding_key,
                                                     std::string space, std::string key,
                                                     std::string value,
                                                     const std::optional<Expiry>& expiry,
                                                     const CallOptions& options) {
  api::v1::Request request;
  SetChange(sharding_key, std::move(space), std::move(key), expiry, &request)
      ->set_put(std::move(value));
  return Exchange(*dispatcher_, std::move(request), api::v1::PREVIOUS_VALUE, options);
}

Result<std::optional<std::string>> Client::GetAndDelete(const ShardingKey& sharding_key,
                                                        std::string space, std::string key,
                                                        const CallOptions& options) {
  api::v1::Request request;
  SetChange(sharding_key, std::move(space), std::move(key), {}, &request)->set_delete_(true);
  return Exchange(*dispatcher_, std::move(request), api::v1::PREVIOUS_VALUE, options);
}

Result<bool> Client::Remove(const ShardingKey& sharding_key, std::string space, std::string key,
                            const CallOptions& options) {
  api::v1::Request request;
  SetChange(sharding_key, std::move(space), std::move(key), {}, &request)->set_delete_(true);
  const auto found = Exchange(*dispatcher_, std::move(request), api::v1::PREVIOUS_FOUND, options);
  if (!found.ok()) return found.error();
  return found->has_value();
}

Status Client::DeleteRange(const ShardingKey& sharding_key, std::string space,
                           const KeyRange& range, const CallOptions& options) {
  return Txn(Transaction(sharding_key).DeleteRange(std::move(space), range), options);
}

Status Client::DeleteAll(const ShardingKey& sharding_key, const CallOptions& options) {
  return Txn(Transaction(sharding_key).DeleteAll(), options);
}

Result<std::int64_t> Client::Increment(const ShardingKey& sharding_key, std::string space,
                                       std::string key, std::int64_t by,
                                       const std::optional<Expiry>& expiry,
                                       const CallOptions& options) {
  const auto result = Mutate(
      Transaction(sharding_key).Increment(std::move(space), std::move(key), by, expiry), options);
  if (!result.ok()) return result.error();
  return result->counters(0);
}

Result<bool> Client::Touch(const ShardingKey& sharding_key, std::string space, std::string key,
                           const std::optional<Expiry>& expiry, const CallOptions& options) {
  const auto result =
      Mutate(Transaction(sharding_key).Touch(std::move(space), std::move(key), expiry), options);
  if (!result.ok()) return result.error();
  return result->touched(0);
}

Result<api::v1::MutateResponse> Client::Mutate(const Transaction& transaction,
                                               const CallOptions& options) {
  Result<api::v1::Request> request = transaction.ToRequest();
  if (!request.ok()) return request.error();
  const auto& changes = request->mutate().changes();
  const auto increments = std::ranges::count_if(changes, &api::v1::Change::has_increment);
  const auto touches = std::ranges::count_if(changes, &api::v1::Change::has_touch);
  Result<api::v1::Response> response = Execute(*std::move(request), options);
  if (!response.ok()) return response.error();
  api::v1::MutateResponse& result = *response->mutable_mutate();
  if (result.counters_size() != increments || result.touched_size() != touches)
    return internal::MismatchError();
  return std::move(result);
}

Result<api::v1::ScanPageResponse> Client::ScanPage(const ShardingKey& sharding_key,
                                                   std::string space, const RangeOptions& scan,
                                                   const CallOptions& options) {
  CallOptions whole = options;
  whole.timeout = options.timeout.value_or(dispatcher_->session().options().timeout);
  return internal::PageReader(dispatcher_, sharding_key, std::move(space), scan, std::move(whole))
      .NextPage(scan.limit);
}

Cursor<api::v1::PageRecord> Client::ScanRange(const ShardingKey& sharding_key, std::string space,
                                              const RangeOptions& scan,
                                              const CallOptions& options) {
  return Cursor<api::v1::PageRecord>(
      internal::PageReader(dispatcher_, sharding_key, std::move(space), scan, options));
}

Result<std::string> Client::Call(const ShardingKey& sharding_key, std::string function,
                                 std::string args_json, const CallOptions& options) {
  api::v1::Request request;
  api::v1::CallRequest* call = request.mutable_function();
  *call->mutable_sharding_key() = sharding_key.proto();
  call->set_function(std::move(function));
  call->set_args_json(std::move(args_json));
  Result<api::v1::Response> response = Execute(std::move(request), options);
  if (!response.ok()) return response.error();
  return std::move(*response->mutable_function()->mutable_result_json());
}

Cursor<api::v1::Record> Client::Scan(api::v1::ScanRequest request, const CallOptions& options) {
  if (request.scope_case() == api::v1::ScanRequest::SCOPE_NOT_SET) {
    dispatcher_->session().Warn(
        "Scan without a sharding key or a bucket reads the whole collection; use ScanAll for that");
  }
  return OpenScan(dispatcher_, std::move(request), options);
}

Cursor<api::v1::Record> Client::ScanAll(api::v1::ScanRequest request, const CallOptions& options) {
  if (request.scope_case() == api::v1::ScanRequest::SCOPE_NOT_SET)
    return OpenScan(dispatcher_, std::move(request), options);
  return Cursor<api::v1::Record>(
      [] { return internal::MalformedError("ScanAll takes no sharding key or bucket; use Scan"); });
}

Cursor<api::v1::Record> Client::ScanAll(std::string space, const CallOptions& options) {
  api::v1::ScanRequest request;
  request.set_space(std::move(space));
  return ScanAll(std::move(request), options);
}

Cursor<api::v1::Record> Client::Scan(const ShardingKey& sharding_key, std::string space,
                                     const CallOptions& options) {
  api::v1::ScanRequest request;
  *request.mutable_sharding_key() = sharding_key.proto();
  request.set_space(std::move(space));
  return Scan(std::move(request), options);
}

Cursor<ChangeBatch> Client::Watch(api::v1::WatchRequest request, const CallOptions& options) {
  return OpenWatch(dispatcher_, std::move(request), options);
}

Cursor<api::v1::MapResult> Client::MapRead(const Buckets& buckets, std::string function,
                                           std::string args_json, const CallOptions& options) {
  return OpenMapCall(dispatcher_, buckets, std::move(function), std::move(args_json),
                     /*write=*/false, options);
}

MapWriteResult Client::MapWrite(const Buckets& buckets, std::string function, std::string args_json,
                                const CallOptions& options) {
  MapWriteResult all;
  const Status status =
      MapWrite(buckets, std::move(function), std::move(args_json), options,
               [&](api::v1::MapResult& result) { all.results.push_back(std::move(result)); });
  if (!status.ok()) all.error = status.error();
  return all;
}

Status Client::MapWrite(const Buckets& buckets, std::string function, std::string args_json,
                        const CallOptions& options,
                        const std::function<void(api::v1::MapResult&)>& on_result) {
  auto results = OpenMapCall(dispatcher_, buckets, std::move(function), std::move(args_json),
                             /*write=*/true, options);
  for (api::v1::MapResult& result : results) {
    if (on_result) on_result(result);
  }
  if (const std::optional<Error>& error = results.error()) return *error;
  return std::monostate();
}

Cursor<api::v1::MapResult> Client::MapCall(api::v1::MapCallRequest request,
                                           const CallOptions& options) {
  if (request.buckets().empty()) {
    dispatcher_->session().Warn(
        "MapCall without buckets runs on all buckets; use MapRead or MapWrite with Buckets::All()");
  }
  return OpenMapCall(dispatcher_, std::move(request), options);
}

api::v1::RequestId Client::NewRequestId(std::chrono::milliseconds ttl) {
  return internal::MintRequestId(ttl, internal::Instant::Now());
}

void Client::Submit(api::v1::Request request, const CallOptions& options, Callback done) {
  if (!done) done = [](const Result<api::v1::Response>&) {};
  dispatcher_->Submit(std::move(request), options, std::move(done));
}

Result<api::v1::Response> Client::Execute(api::v1::Request request, const CallOptions& options) {
  return dispatcher_->Execute(std::move(request), options);
}

std::uint64_t Client::retries() const {
  std::uint64_t total = 0;
  for (const auto& [cause, count] : retries_by_cause()) total += count;
  return total;
}

std::map<std::string, std::uint64_t> Client::retries_by_cause() const {
  return dispatcher_->session().retries();
}

void Client::Close() {
  if (!dispatcher_->session().CheckProcess()) dispatcher_->Close();
}

}  // namespace etalon::client
