// The typed API for etalonctl: the C++ client, with etalonctl's errors, and a fallback for routers
// of version 0.1.0.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/status.h"
#include "ctl/files/record.h"
#include "ctl/target.h"
#include "etalon/client.h"
#include "rpc/client/router_pool.h"

namespace etalon::ctl {

// The error's function code, if any, becomes a part of the message.
Status ToStatus(const client::Error& error);

// "bucket:N" becomes the routing value N.
api::v1::ShardingKey ToShardingKey(const v1::Target& key);
api::v1::ShardingKey ToShardingKey(const ShardKey& key);

// `millis` counts from 1970, or is kNeverExpires.
api::v1::Expiry ExpiryAt(std::uint64_t millis);

// A Mutate with one change.
api::v1::Request ChangeRequest(api::v1::ShardingKey key, api::v1::Change change);

// Turns a put, insert, update or delete into a Mutate, if it has an option that needs one.
api::v1::Request WithWriteOptions(api::v1::Request request,
                                  const std::optional<api::v1::Expiry>& expiry,
                                  api::v1::Previous previous = api::v1::PREVIOUS_NONE);

api::v1::ReadMode ToReadMode(v1::Mode mode);

// The time limit of one call on records. It outlasts an election, whatever --timeout says.
Duration CallTimeout(const Target& target);

// One call of the Router service. With a request ID, it is sent by RunUntypedWrite.
Result<std::string> CallRouter(Target& target, const v1::ClientCall& call, bool repeat = false);

class StoreClient {
 public:
  enum class Use {
    kInteractive,  // Calls fail as soon as no router accepts a connection.
    kBulk,         // Calls wait for a router that restarts.
  };

  // Requires Target::Connect. `target` outlives the result.
  static Result<std::unique_ptr<StoreClient>> Open(Target& target, Use use);
  ~StoreClient();

  // For scans and map calls, which have no fallback.
  client::Client& client() { return *client_; }

  // If the routers lack the typed API, these two translate the request and send it to the Router
  // service, except for Mutate and ScanPage. `done` runs once, on any thread. Wait for it before
  // destroying this object.
  Result<api::v1::Response> Execute(const api::v1::Request& request);
  void Submit(api::v1::Request request, std::function<void(const Status&)> done);

 private:
  StoreClient(Target& target, Duration timeout, std::unique_ptr<client::Client> client);

  // The call for the Router service. If the typed API has left a write in doubt, `sent` is its
  // request ID, which the call keeps so that the fallback cannot apply the write twice.
  Result<v1::ClientCall> UntypedCall(const api::v1::Request& request,
                                     const std::optional<api::v1::RequestId>& sent);
  void SubmitUntyped(const api::v1::Request& request, const std::optional<api::v1::RequestId>& sent,
                     std::function<void(const Status&)> done);

  Target& target_;
  const Duration timeout_;
  const std::uint64_t client_id_;
  std::atomic<std::uint64_t> sequence_ = 0;
  std::atomic<bool> untyped_ = false;
  std::once_flag pool_created_;
  std::unique_ptr<rpc::RouterPool> pool_;
  const std::unique_ptr<client::Client> client_;
};

}  // namespace etalon::ctl
