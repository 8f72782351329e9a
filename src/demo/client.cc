#include "demo/client.h"

#include <fmt/format.h>

#include <utility>

#include "rpc/addressee.h"

namespace etalon::show {

Result<std::unique_ptr<Client>> Client::Connect(const std::vector<std::string>& routers,
                                                const std::string& collection,
                                                std::chrono::milliseconds deadline,
                                                std::optional<std::string> secret_directory) {
  auto client = client::Client::Connect(
      routers, {.timeout = deadline,
                .metadata = rpc::MetadataFor({.collection = CollectionId(FromHex(collection))}),
                .secret_directory = std::move(secret_directory)});
  if (!client.ok()) return InvalidArgument(client.error().message);
  return std::make_unique<Client>(*std::move(client));
}

void Client::Get(const std::string& source, const std::string& space, const std::string& key,
                 std::uint32_t max_staleness_millis, Done done) {
  api::v1::Request request;
  api::v1::GetRequest& get = *request.mutable_get();
  get.mutable_sharding_key()->set_raw(source);
  get.set_space(space);
  get.set_key(key);
  if (max_staleness_millis != 0) {
    get.mutable_read()->set_mode(api::v1::READ_MODE_NEAREST);
    get.mutable_read()->set_max_staleness_millis(max_staleness_millis);
  }
  client_->Submit(std::move(request), {}, std::move(done));
}

void Client::Txn(const client::Transaction& txn, Done done) {
  api::v1::Request request;
  *request.mutable_txn() = txn.proto();
  client_->Submit(std::move(request), {}, std::move(done));
}

void Client::PutInBucket(std::uint32_t bucket, const std::string& space, const std::string& key,
                         const std::string& value, Done done) {
  api::v1::Request request;
  api::v1::WriteRequest& put = *request.mutable_put();
  put.mutable_sharding_key()->set_routing_value(bucket);
  put.set_space(space);
  put.set_key(key);
  put.set_value(value);
  client_->Submit(std::move(request), {}, std::move(done));
}

void Client::Call(const std::string& source, const std::string& function, std::string args_json,
                  Done done) {
  api::v1::Request request;
  api::v1::CallRequest& call = *request.mutable_function();
  call.mutable_sharding_key()->set_raw(source);
  call.set_function(function);
  call.set_args_json(std::move(args_json));
  client_->Submit(std::move(request), {}, std::move(done));
}

client::Cursor<api::v1::MapResult> Client::MapCall(const std::string& function) {
  return client_->MapRead(client::Buckets::All(), function);
}

std::string Client::Resent() const {
  std::string causes;
  for (const auto& [cause, times] : client_->retries_by_cause()) {
    causes += fmt::format("{}{} {}", causes.empty() ? "" : ", ", cause, times);
  }
  return causes.empty() ? "0" : fmt::format("{} ({})", client_->retries(), causes);
}

}  // namespace etalon::show
