// Who a certificate belongs to, and how that is written in it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon::security {

enum class Role : std::uint8_t { kStorage, kRouter, kOperator, kUser };

std::string_view RoleName(Role role);  // "storage", "router", "operator" or "user"

struct Identity {
  std::string realm;  // The collection, as RealmOf names it.
  Role role = Role::kUser;
  // The replica or the user. It is empty for routers, the operator, and storages that share one
  // certificate.
  std::string name = {};

  bool operator==(const Identity&) const = default;
};

// "orders.prod". An empty namespace, as on the local platform, is written as "local".
std::string RealmOf(std::string_view collection, std::string_view kubernetes_namespace);

// The URI in the certificate's subject alternative names: "etalon://orders.prod/user/alice".
std::string UriOf(const Identity& identity);
// The inverse of UriOf. Any other text is INVALID_ARGUMENT.
Result<Identity> ParseIdentity(std::string_view uri);

// The DNS name that clients expect in the certificate of a storage or a router, whatever address
// they dial: "router.orders.prod.etalon.internal".
std::string ServerNameOf(std::string_view realm, Role role);
// The realm in a router's server name. Any other text is INVALID_ARGUMENT.
Result<std::string> RealmOfServerName(std::string_view server_name);

// Whether processes of this role accept connections.
inline bool Serves(Role role) { return role == Role::kStorage || role == Role::kRouter; }

}  // namespace etalon::security
