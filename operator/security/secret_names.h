// The names of the Secrets that the operator writes for a collection.
#pragma once

#include <string>

namespace etalon::controller {

// The CA's key and the progress of rotations. All other Secrets follow from it. No pod mounts it.
inline std::string StateSecretName(const std::string& collection) { return collection + "-ca"; }

// The operator's client certificate. No pod mounts it.
inline std::string OperatorSecretName(const std::string& collection) {
  return collection + "-operator-tls";
}

// The security directory of every router: ca.crt, security.json, tls.crt and tls.key.
inline std::string RouterSecretName(const std::string& collection) {
  return collection + "-router-tls";
}

// The security directory of the storages and sidecars of `shard` ("shard-0"): ca.crt,
// security.json, and REPLICA.crt and REPLICA.key for each replica, or a supplied tls.crt and
// tls.key.
inline std::string ShardSecretName(const std::string& collection, const std::string& shard) {
  return collection + "-" + shard + "-tls";
}

inline std::string UserSecretName(const std::string& collection, const std::string& user) {
  return collection + "-user-" + user;
}

}  // namespace etalon::controller
