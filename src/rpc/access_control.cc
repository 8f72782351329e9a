#include "rpc/access_control.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security_constants.h>
#include <grpcpp/security/auth_context.h>

#include <chrono>
#include <string_view>
#include <utility>

#include "security/rules.h"

namespace etalon::rpc {
namespace {

using security::Caller;

constexpr std::chrono::milliseconds kRefreshInterval{100};
constexpr std::size_t kMaxCachedCertificates = 1024;
constexpr std::size_t kMaxLoggedMethod = 128;

std::string PropertyOf(const grpc::AuthContext& context, const char* name) {
  const auto values = context.FindPropertyValues(name);
  return values.empty() ? std::string() : std::string(values[0].data(), values[0].size());
}

security::Evidence EvidenceOf(const grpc::GenericServerContext& context) {
  const std::shared_ptr<const grpc::AuthContext> auth = context.auth_context();
  if (!auth || PropertyOf(*auth, GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME) !=
                   GRPC_SSL_TRANSPORT_SECURITY_TYPE) {
    return {};
  }
  // On a server, the second property holds only the intermediate certificates.
  return {.tls = true,
          .certificate_chain = PropertyOf(*auth, GRPC_X509_PEM_CERT_PROPERTY_NAME) +
                               PropertyOf(*auth, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME),
          .authorization = MetadataOf(context, "authorization")};
}

}  // namespace

AccessControl::AccessControl(std::shared_ptr<const SecurityState> state,
                             std::shared_ptr<Listener> listener)
    : state_(std::move(state)), listener_(std::move(listener)) {}

void AccessControl::WatchOn(Executor& loop) {
  Refresh();
  loop.PostAt(clock_.Now() + kRefreshInterval, [weak = weak_from_this(), &loop] {
    if (const auto self = weak.lock()) self->WatchOn(loop);
  });
}

Status AccessControl::Admit(ServerCall::Incoming& call) {
  Refresh();
  security::Evidence evidence = EvidenceOf(call.context);
  ETALON_ASSIGN_OR_RETURN(call.caller, Check(call, evidence));
  if (call.caller.kind != Caller::Kind::kAnonymous) {
    listener_->MarkAuthenticated(call.context.peer());
    if (!evidence.tls) {
      ++*plaintext_calls_;
      call.plaintext_calls = plaintext_calls_;
    }
  }
  if (security::IsAudited(call.context.method())) {
    state_->log().Info("admin_call", {{"caller", security::Describe(call.caller)},
                                      {"method", call.context.method()},
                                      {"peer", call.context.peer()}});
  }
  return Track(call, std::move(evidence));
}

void AccessControl::Report(v1::SecurityInfo* info) const {
  info->set_plaintext_calls(*plaintext_calls_);
  (*info->mutable_rejected_calls())["unauthenticated"] = unauthenticated_;
  (*info->mutable_rejected_calls())["permission_denied"] = denied_;
  for (const auto& [limit, count] : listener_->Rejected()) {
    (*info->mutable_rejected_connections())[limit] = count;
  }
}

void AccessControl::Refresh() {
  const std::uint64_t version = state_->version();
  if (std::exchange(version_, version) == version) return;
  config_ = state_->config();
  by_certificate_.clear();
  const std::scoped_lock lock(mutex_);
  for (const auto& [call, evidence] : open_) {
    if (call->caller.kind == Caller::Kind::kAnonymous) continue;
    Result<Caller> caller = Check(*call, evidence);
    // Requests that were read before the cancellation must not run with the old grants.
    call->caller = caller.ok() ? *caller : Caller();
    if (caller.ok()) continue;
    const Status why = caller.status();
    // A plaintext client does not log in first, so it would take UNAUTHENTICATED to mean that its
    // writes were not applied. Its retry gets that code.
    const Code code = evidence.tls ? why.code() : Code::kUnavailable;
    grpc_call_cancel_with_status(call->context.c_call(), static_cast<grpc_status_code>(code),
                                 why.message().c_str(), nullptr);
  }
}

Result<Caller> AccessControl::Identify(const security::Evidence& evidence) {
  // Passwords are not cached, because a lookup would not compare them in constant time.
  if (evidence.certificate_chain.empty() || !evidence.authorization.empty()) {
    return security::Authenticate(*config_, evidence);
  }
  const auto cached = by_certificate_.find(evidence.certificate_chain);
  if (cached != by_certificate_.end()) return cached->second;
  ETALON_ASSIGN_OR_RETURN(Caller caller, security::Authenticate(*config_, evidence));
  if (by_certificate_.size() >= kMaxCachedCertificates) by_certificate_.clear();
  by_certificate_.emplace(evidence.certificate_chain, caller);
  return caller;
}

Result<Caller> AccessControl::Check(ServerCall::Incoming& call,
                                    const security::Evidence& evidence) {
  const std::string_view method = call.context.method();
  Result<Caller> caller = Identify(evidence);
  Status verdict = caller.ok() ? security::AuthorizeMethod(*caller, method) : caller.status();
  if (verdict.ok()) return caller;
  ++(verdict.code() == Code::kUnauthenticated ? unauthenticated_ : denied_);
  if (throttle_.Allow(clock_.Now())) {
    state_->log().Warning("call_rejected",
                          {{"caller", security::ClaimedIdentity(*config_, evidence)},
                           {"method", method.substr(0, kMaxLoggedMethod)},
                           {"peer", call.context.peer()},
                           {"code", CodeName(verdict.code())}});
  }
  return verdict;
}

Status AccessControl::Track(ServerCall::Incoming& call, security::Evidence evidence) {
  const bool anonymous = call.caller.kind == Caller::Kind::kAnonymous;
  const std::scoped_lock lock(mutex_);
  if (anonymous && anonymous_calls_ >= kMaxAnonymousCalls) {
    return ResourceExhausted("too many calls without credentials are in progress");
  }
  if (anonymous) ++anonymous_calls_;
  const auto entry = open_.insert(open_.end(), {&call, std::move(evidence)});
  call.on_destroyed = [self = shared_from_this(), entry, anonymous] {
    const std::scoped_lock erasing(self->mutex_);
    self->open_.erase(entry);
    if (anonymous) --self->anonymous_calls_;
  };
  return OkStatus();
}

}  // namespace etalon::rpc
