// The security flags that storages and routers share.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "rpc/connection_table.h"

namespace etalon::rpc {

inline void AddSecurityFlags(CLI::App& app, std::string* directory, ConnectionLimits* limits) {
  app.add_option("--security", *directory,
                 "Directory with ca.crt, security.json, a certificate and its key, which is "
                 "reloaded when it changes (default: plaintext without authentication)")
      ->envname("ETALON_SECURITY_DIR");
  app.add_option("--max-connections", limits->total,
                 "With --security, the most connections to the gRPC port; at most a quarter of "
                 "the limit on open files")
      ->envname("ETALON_MAX_CONNECTIONS")
      ->check(CLI::Range(16, 1'000'000))
      ->capture_default_str();
  app.add_option("--max-connections-per-peer", limits->per_peer,
                 "With --security, the most connections from one IP address")
      ->envname("ETALON_MAX_CONNECTIONS_PER_PEER")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
}

}  // namespace etalon::rpc
