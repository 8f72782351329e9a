#include "security/identity.h"

#include <fmt/format.h>

namespace etalon::security {
namespace {

constexpr std::string_view kScheme = "etalon://";
constexpr std::string_view kRouterPrefix = "router.";
constexpr std::string_view kDomain = ".etalon.internal";

}  // namespace

std::string_view RoleName(Role role) {
  switch (role) {
    case Role::kStorage:
      return "storage";
    case Role::kRouter:
      return "router";
    case Role::kOperator:
      return "operator";
    case Role::kUser:
      break;
  }
  return "user";
}

std::string RealmOf(std::string_view collection, std::string_view kubernetes_namespace) {
  return fmt::format("{}.{}", collection,
                     kubernetes_namespace.empty() ? "local" : kubernetes_namespace);
}

std::string UriOf(const Identity& identity) {
  return fmt::format("{}{}/{}{}{}", kScheme, identity.realm, RoleName(identity.role),
                     identity.name.empty() ? "" : "/", identity.name);
}

Result<Identity> ParseIdentity(std::string_view uri) {
  const Status invalid = InvalidArgument("an identity has the form etalon://REALM/ROLE[/NAME]");
  if (!uri.starts_with(kScheme)) return invalid;
  std::string_view rest = uri.substr(kScheme.size());
  const auto next_part = [&rest] {
    const std::string_view part = rest.substr(0, rest.find('/'));
    rest.remove_prefix(part.size() == rest.size() ? part.size() : part.size() + 1);
    return part;
  };
  const std::string realm(next_part());
  const std::string_view role_name = next_part();
  const std::string name(next_part());
  for (const Role role : {Role::kStorage, Role::kRouter, Role::kOperator, Role::kUser}) {
    const Identity identity{realm, role, name};
    const bool complete = !realm.empty() && (role != Role::kUser || !name.empty());
    if (RoleName(role) == role_name && complete && UriOf(identity) == uri) return identity;
  }
  return invalid;
}

std::string ServerNameOf(std::string_view realm, Role role) {
  return fmt::format("{}.{}{}", RoleName(role), realm, kDomain);
}

Result<std::string> RealmOfServerName(std::string_view server_name) {
  const std::size_t fixed = kRouterPrefix.size() + kDomain.size();
  if (server_name.size() <= fixed || !server_name.starts_with(kRouterPrefix) ||
      !server_name.ends_with(kDomain)) {
    return InvalidArgument("a server name has the form router.NAME.NAMESPACE.etalon.internal");
  }
  return std::string(server_name.substr(kRouterPrefix.size(), server_name.size() - fixed));
}

}  // namespace etalon::security
