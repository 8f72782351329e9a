// A fixture with one etalon-storage and one etalon-router process that require TLS.
//
// The spaces are "orders" and "secrets". Each has the records "a" and "b" under the sharding key 1.
// Both stored functions take the name of a space: `t.count` counts its records, and `t.mark` puts
// the record "mark" into "orders" and then, under pcall, into that space.
#pragma once

#include <grpcpp/channel.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>

#include "common/status.h"
#include "env/posix/testing/temp_dir.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/topology.pb.h"
#include "operator/platform/local/child_process.h"
#include "security/testing/test_realm.h"

namespace etalon::access_test {

class SecuredCollection : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kCollection = 0xc0;
  static constexpr std::uint64_t kShard = 0xa;
  static constexpr char kReplica[] = "orders-shard-0-0";

  struct Server {
    security::Role role;
    std::string name;
    controller::ProcessId process = {};
    std::string address = {};
  };

  void SetUp() override;
  void TearDown() override;

  // Gives `policy_` to both processes, and waits until they have loaded it.
  void ApplyPolicy();

  // Null credentials mean plaintext.
  static std::shared_ptr<grpc::Channel> Connect(const Server& server,
                                                const security::SharedCredentials& credentials);
  security::SharedCredentials Login(const std::string& user) const;
  security::SharedCredentials As(security::Role role, const std::string& name = {}) const;
  v1::InfoResponse StorageInfo() const;
  std::string LogOf(const Server& server) const;

  const security::TestRealm realm_;
  // Its users log in with a password or a certificate. "admin" is an admin, "nobody" has no grants,
  // and "reader", "writer", "caller" and "watcher" have Read, Write, Function and Watch on
  // "orders".
  security::Policy policy_;
  Server storage_{security::Role::kStorage, kReplica};
  Server router_{security::Role::kRouter, "router-0"};

 private:
  Status Start(Server* server);
  v1::Topology Topology() const;
  Status Bootstrap() const;
  Status Fill() const;
  std::string PathOf(const Server& server, const std::string& suffix) const;

  const TempDir directory_;
};

}  // namespace etalon::access_test
