#include "security/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace etalon::security {
namespace {

// Sets of callers.
constexpr unsigned kAnyone = 1u << 0;
constexpr unsigned kStorages = 1u << 1;
constexpr unsigned kRouters = 1u << 2;
constexpr unsigned kTheOperator = 1u << 3;
constexpr unsigned kApplications = 1u << 4;  // Users, and plaintext clients while they are allowed.
constexpr unsigned kAdmins = 1u << 5;
constexpr unsigned kManagers = kTheOperator | kAdmins;
constexpr unsigned kAuthenticated = kStorages | kRouters | kTheOperator | kApplications;

struct Rule {
  std::string_view method;
  unsigned callers;
  bool audited = false;
};

constexpr auto kRules = std::to_array<Rule>({
    {"/grpc.health.v1.Health/Check", kAnyone},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kAuthenticated},
    {"/etalon.v1.Security/Info", kManagers | kStorages},
    {"/etalon.v1.Peer/Pipe", kStorages},
    {"/etalon.v1.Storage/Pipe", kRouters},
    {"/etalon.v1.Admin/Info", kManagers | kStorages},
    {"/etalon.v1.Admin/Recover", kManagers, true},
    {"/etalon.v1.Router/Call", kApplications},
});

const Rule* FindRule(std::string_view method) {
  const auto* found = std::ranges::find(kRules, method, &Rule::method);
  return found == kRules.end() ? nullptr : found;
}

unsigned SetsOf(const Caller& caller) {
  switch (caller.kind) {
    case Caller::Kind::kStorage:
      return kAnyone | kStorages;
    case Caller::Kind::kRouter:
      return kAnyone | kRouters;
    case Caller::Kind::kOperator:
      return kAnyone | kTheOperator;
    case Caller::Kind::kPlaintextClient:
    case Caller::Kind::kUser:
      return kAnyone | kApplications | (caller.grants.admin ? kAdmins : 0);
    case Caller::Kind::kAnonymous:
    case Caller::Kind::kUnrestricted:
      break;
  }
  return kAnyone;
}

}  // namespace

Status AuthorizeMethod(const Caller& caller, std::string_view method) {
  if (caller.kind == Caller::Kind::kUnrestricted) return OkStatus();
  const Rule* rule = FindRule(method);
  if (rule != nullptr && (rule->callers & SetsOf(caller)) != 0) return OkStatus();
  if (caller.kind == Caller::Kind::kAnonymous) {
    return {Code::kUnauthenticated, Reason::kNone,
            "this collection requires TLS and a password or a client certificate: connect with "
            "the files of a user's Secret"};
  }
  return {Code::kPermissionDenied, Reason::kNone,
          fmt::format("{} may not call {}", Describe(caller), method)};
}

bool IsAudited(std::string_view method) {
  const Rule* rule = FindRule(method);
  return rule != nullptr && rule->audited;
}

}  // namespace etalon::security
