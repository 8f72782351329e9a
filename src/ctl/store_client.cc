#include "ctl/store_client.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <variant>

#include "common/random.h"
#include "ctl/files/expiry.h"
#include "ctl/schema.h"
#include "ctl/secret_files.h"
#include "ctl/untyped_write.h"
#include "env/posix/os.h"
#include "proto/api_mapping.h"
#include "rpc/addressee.h"

namespace etalon::ctl {
namespace {

// After a lost attempt on a newer router, the client reports the rejection as OUTCOME_UNKNOWN.
bool LacksTypedApi(const client::Error& error) {
  return error.code == static_cast<int>(Code::kUnimplemented) &&
         (error.reason.empty() || error.type == client::ErrorType::kOutcomeUnknown);
}

// The calls that are older than the typed API. A new operation does not belong here.
bool HasFallback(const api::v1::Request& request) {
  return request.has_get() || request.has_put() || request.has_insert() || request.has_update() ||
         request.has_delete_() || request.has_txn() || request.has_function();
}

// `login` outlives the result. A client cannot change to plaintext, so it keeps the last
// credentials.
client::SecretSource SourceOfLogin(Login& login, security::SharedCredentials first) {
  return {login.name(),
          [&login, last = std::move(first)](
              bool after_failure) mutable -> client::Result<client::SecretSource::Files> {
            if (after_failure) login.Recheck(last);
            if (const auto current = login.Current(); current.ok() && *current) last = *current;
            return FilesOfCredentials(*last);
          }};
}

}  // namespace

Status ToStatus(const client::Error& error) {
  const bool known = error.code > 0 && error.code <= static_cast<int>(Code::kUnauthenticated);
  Code code = known ? static_cast<Code>(error.code) : Code::kUnknown;
  // The typed API says NOT_FOUND, but exit code 3 would look like a missing record to a script.
  if (error.type == client::ErrorType::kUnknownSpace) code = Code::kInvalidArgument;
  v1::Reason reason = v1::REASON_NONE;
  if (!v1::Reason_Parse("REASON_" + error.reason, &reason) && code == Code::kUnavailable)
    reason = v1::REASON_UNREACHABLE_REPLICASET;
  const std::string function_code = error.function_code();
  Hint hint;
  if (error.metadata.contains("traceback")) hint.traceback = error.metadata.at("traceback");
  return {code, static_cast<Reason>(reason),
          function_code.empty() ? error.message : function_code + ": " + error.message,
          std::move(hint)};
}

api::v1::ShardingKey ToShardingKey(const v1::Target& key) {
  api::v1::ShardingKey typed;
  if (key.has_int_key()) typed.set_int_(key.int_key());
  if (key.has_string_key()) typed.set_raw(key.string_key());
  if (key.has_bucket()) typed.set_routing_value(key.bucket());
  if (key.has_routing_value()) typed.set_routing_value(key.routing_value());
  return typed;
}

api::v1::ShardingKey ToShardingKey(const ShardKey& key) {
  api::v1::ShardingKey typed;
  if (const auto* bytes = std::get_if<std::string>(&key)) typed.set_raw(*bytes);
  if (const auto* number = std::get_if<std::int64_t>(&key)) typed.set_int_(*number);
  if (const auto* value = std::get_if<RoutingValue>(&key)) typed.set_routing_value(value->value());
  return typed;
}

api::v1::Expiry ExpiryAt(std::uint64_t millis) {
  api::v1::Expiry expiry;
  if (millis == kNeverExpires) {
    expiry.set_never(true);
  } else {
    expiry.set_at_millis(millis);
  }
  return expiry;
}

api::v1::Request ChangeRequest(api::v1::ShardingKey key, api::v1::Change change) {
  api::v1::Request request;
  *request.mutable_mutate()->mutable_sharding_key() = std::move(key);
  *request.mutable_mutate()->add_changes() = std::move(change);
  return request;
}

api::v1::Request WithWriteOptions(api::v1::Request request,
                                  const std::optional<api::v1::Expiry>& expiry,
                                  api::v1::Previous previous) {
  if (!expiry && previous == api::v1::PREVIOUS_NONE) return request;
  api::v1::Change change;
  if (expiry) *change.mutable_expiry() = *expiry;
  change.set_previous(previous);
  const auto for_record_of = [&change](const auto& write) {
    change.set_space(write.space());
    change.set_key(write.key());
    return ChangeRequest(write.sharding_key(), std::move(change));
  };
  switch (request.call_case()) {
    case api::v1::Request::kPut:
      change.set_put(request.put().value());
      return for_record_of(request.put());
    case api::v1::Request::kInsert:
      change.set_insert(request.insert().value());
      return for_record_of(request.insert());
    case api::v1::Request::kUpdate:
      change.set_update(request.update().value());
      return for_record_of(request.update());
    default:
      change.set_delete_(true);
      return for_record_of(request.delete_());
  }
}

api::v1::ReadMode ToReadMode(v1::Mode mode) {
  switch (mode) {
    case v1::MODE_RO:
      return api::v1::READ_MODE_NEAREST;
    case v1::MODE_RE:
      return api::v1::READ_MODE_NEAREST_FOLLOWER;
    case v1::MODE_BRO:
      return api::v1::READ_MODE_BALANCED;
    case v1::MODE_BRE:
      return api::v1::READ_MODE_BALANCED_FOLLOWER;
    default:
      return api::v1::READ_MODE_LEADER;
  }
}

Duration CallTimeout(const Target& target) {
  return std::max<Duration>(target.timeout(), std::chrono::seconds(10));
}

Result<std::string> CallRouter(Target& target, const v1::ClientCall& call, bool repeat) {
  if (call.request().client() == 0) {
    return target.AskRouter(CallTimeout(target), [&](rpc::RouterClient& router, Duration left) {
      return router.Call(call, left);
    });
  }
  const auto send = [&](const v1::ClientCall& attempt, Duration timeout) {
    return target.router().Call(attempt, timeout);
  };
  return RunUntypedWrite(call, CallTimeout(target), repeat, send);
}

Result<std::unique_ptr<StoreClient>> StoreClient::Open(Target& target, Use use) {
  const Duration timeout = use == Use::kBulk ? Duration(kBulkDeadline) : CallTimeout(target);
  client::Options options;
  options.timeout = std::chrono::ceil<std::chrono::milliseconds>(timeout);
  options.metadata = rpc::MetadataFor(target.addressee());
  options.wait_for_router = use == Use::kBulk;
  if (target.router_credentials())
    options.secret_source = SourceOfLogin(target.login(), target.router_credentials());
  auto client = client::Client::Connect(target.router_addresses(), std::move(options));
  if (!client.ok()) return ToStatus(client.error());
  return std::unique_ptr<StoreClient>(new StoreClient(target, timeout, *std::move(client)));
}

StoreClient::StoreClient(Target& target, Duration timeout, std::unique_ptr<client::Client> client)
    : target_(target),
      timeout_(timeout),
      client_id_(Random(OsSeed()).NextId()),
      client_(std::move(client)) {}

StoreClient::~StoreClient() = default;

Result<v1::ClientCall> StoreClient::UntypedCall(const api::v1::Request& request,
                                                const std::optional<api::v1::RequestId>& sent) {
  ETALON_ASSIGN_OR_RETURN(v1::ClientCall call, ToClientCall(request));
  const std::uint64_t sequence = ++sequence_;
  if (sent) {
    v1::RequestId& id = *call.mutable_request();
    id.set_client(sent->client());
    id.set_sequence(sent->sequence());
    id.set_ttl_millis(sent->ttl_millis());
    id.set_expires_at_millis(sent->expires_at_millis());
  } else if (MayWrite(request)) {
    *call.mutable_request() = ExpiringRequestId(client_id_, sequence, timeout_);
  }
  return call;
}

Result<api::v1::Response> StoreClient::Execute(const api::v1::Request& request) {
  auto typed = client_->Execute(request);
  if (typed.ok()) return *std::move(typed);
  if (!HasFallback(request) || !LacksTypedApi(typed.error())) return ToStatus(typed.error());

  const std::optional<api::v1::RequestId>& sent = typed.error().request_id;
  ETALON_ASSIGN_OR_RETURN(v1::ClientCall call, UntypedCall(request, sent));
  // Version 0.1.0 knows a routing value only as a bucket number.
  if (call.target().has_routing_value())
    call.mutable_target()->set_bucket(call.target().routing_value());
  v1::ClientReply reply;
  ETALON_ASSIGN_OR_RETURN(*reply.mutable_result(), CallRouter(target_, call, sent.has_value()));
  api::v1::Response response = ToApiResponse(request.call_case(), reply);
  if (response.has_error()) return Internal(response.error().message());
  return response;
}

void StoreClient::Submit(api::v1::Request request, std::function<void(const Status&)> done) {
  if (untyped_ && HasFallback(request))
    return SubmitUntyped(request, std::nullopt, std::move(done));
  api::v1::Request copy = request;
  client_->Submit(std::move(copy), {},
                  [this, request = std::move(request),
                   done = std::move(done)](const client::Result<api::v1::Response>& result) {
                    if (result.ok()) return done(OkStatus());
                    if (!HasFallback(request) || !LacksTypedApi(result.error()))
                      return done(ToStatus(result.error()));
                    untyped_ = true;
                    SubmitUntyped(request, result.error().request_id, done);
                  });
}

void StoreClient::SubmitUntyped(const api::v1::Request& request,
                                const std::optional<api::v1::RequestId>& sent,
                                std::function<void(const Status&)> done) {
  Result<v1::ClientCall> call = UntypedCall(request, sent);
  if (!call.ok()) return done(call.status());
  // The pool retries every call for the whole timeout.
  if (sent && TimeToSend(call->request()) < timeout_)
    return done(WriteOutcome(DeadlineExceeded("the request ID expires too soon"), /*repeat=*/true));
  std::call_once(pool_created_, [this] {
    pool_ = std::make_unique<rpc::RouterPool>(target_.router_addresses(), OsSeed(), timeout_,
                                              target_.addressee(), target_.router_credentials());
  });
  // Write would replace the request ID.
  pool_->Read(*std::move(call),
              [done = std::move(done), write = MayWrite(request), repeat = sent.has_value()](
                  const Status& status, const std::string&) {
                done(write ? WriteOutcome(status, repeat) : status);
              });
}

}  // namespace etalon::ctl
