#include "bench/load/client_channel.h"

#include <charconv>
#include <chrono>
#include <limits>
#include <system_error>
#include <utility>

#include "bench/load/workload.h"
#include "etalon/client.h"

namespace etalon::bench {
namespace {

Status FromClientError(const client::Error& error) {
  Reason reason = Reason::kNone;
  for (int number = 1; number <= std::numeric_limits<std::uint8_t>::max(); ++number) {
    const auto candidate = static_cast<Reason>(number);
    if (ReasonName(candidate) == error.reason) reason = candidate;
  }
  return {static_cast<Code>(error.code), reason, error.message};
}

template <class Write>
void AddressWrite(const v1::ClientCall& call, Write* write) {
  write->mutable_sharding_key()->set_raw(call.target().string_key());
  write->mutable_request_id()->set_ttl_millis(call.request().ttl_millis());
}

Result<api::v1::Request> ToTypedRequest(const v1::ClientCall& call) {
  api::v1::Request request;
  const std::string& function = call.function();
  if (function == kIncrementFunction) {
    AddressWrite(call, request.mutable_function());
    request.mutable_function()->set_function(function);
  } else if (v1::GetArgs get; function == "get" && get.ParseFromString(call.args())) {
    api::v1::GetRequest& read = *request.mutable_get();
    read.mutable_sharding_key()->set_raw(call.target().string_key());
    read.set_space(std::move(*get.mutable_space()));
    read.set_key(std::move(*get.mutable_key()));
  } else if (v1::PutArgs put;
             (function == "put" || function == "update") && put.ParseFromString(call.args())) {
    auto& write = function == "put" ? *request.mutable_put() : *request.mutable_update();
    AddressWrite(call, &write);
    write.set_space(std::move(*put.mutable_space()));
    write.set_key(std::move(*put.mutable_key()));
    write.set_value(std::move(*put.mutable_value()));
  } else if (v1::TxnArgs txn; function == "txn" && txn.ParseFromString(call.args())) {
    AddressWrite(call, request.mutable_txn());
    for (v1::Mutation& from : *txn.mutable_mutations()) {
      api::v1::Mutation& to = *request.mutable_txn()->add_mutations();
      to.set_space(std::move(*from.mutable_space()));
      to.set_key(std::move(*from.mutable_key()));
      to.set_put(std::move(*from.mutable_put()));
    }
  } else {
    return InvalidArgument("the client is not measured with " + function);
  }
  return request;
}

class ClientChannel final : public Channel {
 public:
  // The driver bounds the calls in flight, and a lower bound here would change the load.
  ClientChannel(const std::string& address, const std::optional<std::string>& secret_directory)
      : client_(client::Client::Connect({address}, {.max_calls_in_flight = std::size_t{1} << 20,
                                                    .max_bytes_in_flight = std::size_t{1} << 40,
                                                    .secret_directory = secret_directory})) {}

  Status Call(v1::ClientCall call, Duration timeout, Done done) override {
    if (!client_.ok()) return FromClientError(client_.error());
    ETALON_ASSIGN_OR_RETURN(api::v1::Request request, ToTypedRequest(call));
    // The client's callbacks must be copyable.
    (*client_)->Submit(
        std::move(request), {.timeout = std::chrono::ceil<std::chrono::milliseconds>(timeout)},
        [shared = std::make_shared<Done>(std::move(done))](
            const client::Result<api::v1::Response>& response) {
          (*shared)(response.ok() ? OkStatus() : FromClientError(response.error()), {});
        });
    return OkStatus();
  }

  bool Stop(Duration /*limit*/) override {
    if (client_.ok()) (*client_)->Close();
    return true;
  }

  std::uint64_t retries() const override { return client_.ok() ? (*client_)->retries() : 0; }

 private:
  const client::Result<std::unique_ptr<client::Client>> client_;
};

}  // namespace

std::unique_ptr<Channel> ConnectClient(const std::string& address,
                                       const std::optional<std::string>& secret_directory) {
  return std::make_unique<ClientChannel>(address, secret_directory);
}

bool LacksTypedApi(const std::string& address) {
  const auto client = client::Client::Connect({address}, {.timeout = std::chrono::seconds(10)});
  if (!client.ok()) return false;
  const auto value = (*client)->Get("probe", WorkloadOptions().space, "probe");
  return !value.ok() && value.error().code == static_cast<int>(Code::kUnimplemented);
}

Result<std::uint64_t> SumOfValues(const std::vector<std::string>& routers,
                                  const std::string& space) {
  const auto client = client::Client::Connect(routers);
  if (!client.ok()) return FromClientError(client.error());
  auto records = (*client)->ScanAll(space);
  std::uint64_t sum = 0;
  for (const api::v1::Record& record : records) {
    const std::string& text = record.value();
    std::uint64_t value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc() || end != text.data() + text.size()) {
      return DataLoss("the counter of " + record.sharding_key().text() + " is not a number");
    }
    sum += value;
  }
  if (const auto& error = records.error()) return FromClientError(*error);
  return sum;
}

}  // namespace etalon::bench
