// Calls every method of every service as every identity.
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "etalon/v1/security.pb.h"
#include "etalon/v1/services.pb.h"
#include "grpc/health/v1/health.pb.h"
#include "grpc/reflection/v1alpha/reflection.pb.h"
#include "router/watch/watch_scope.h"
#include "tests/access/raw_call.h"
#include "tests/access/secured_collection.h"

namespace etalon::access_test {
namespace {

using security::Role;

struct Expectation {
  // One letter for each kind of caller that is admitted:
  //   O operator   S storage   X router   P plaintext client, while those are allowed
  //   A admin      R reader    W writer   F user with a Function grant   N user without grants
  //   C user with a Watch grant   - no credentials
  std::string admitted;
  std::string request = {};  // In text format.
};

// A malformed request is rejected before the grants are checked, so this has a well-formed token.
std::string ConfirmationOfOrders() {
  api::v1::WatchRequest request;
  request.add_spaces("orders");
  request.set_consumer("watcher");
  v1::WatchPosition position = router::WatchScope::Create(request)->NewPosition();
  position.set_collection(1);
  position.add_spaces(1);
  request.set_resume_token(router::SealWatchToken(position));
  return request.ShortDebugString();
}

// This is written from docs/operate/users.md. It must not be derived from security/rules.cc.
const std::map<std::string, Expectation>& ExpectedTable() {
  const std::string record = "sharding_key {int: 1} space: 'orders' key: 'c'";
  static const std::map<std::string, Expectation> kTable = {
      {"/etalon.api.v1.Store/Get", {"PAR", record}},
      {"/etalon.api.v1.Store/BatchGet", {"PAR", "requests {" + record + "}"}},
      {"/etalon.api.v1.Store/Scan", {"PAR", "space: 'orders'"}},
      {"/etalon.api.v1.Store/Put", {"PAW", record}},
      {"/etalon.api.v1.Store/Insert", {"PAW", record}},
      {"/etalon.api.v1.Store/Update", {"PAW", record}},
      {"/etalon.api.v1.Store/Delete", {"PAW", record}},
      {"/etalon.api.v1.Store/Txn",
       {"PAW", "sharding_key {int: 1} mutations {space: 'orders' key: 'c' put: 'v'}"}},
      {"/etalon.api.v1.Store/Mutate",
       {"PAW", "sharding_key {int: 1} changes {space: 'orders' key: 'c' put: 'v'}"}},
      {"/etalon.api.v1.Store/ScanPage", {"PAR", "sharding_key {int: 1} space: 'orders'"}},
      {"/etalon.api.v1.Store/Call",
       {"PAF", R"(sharding_key {int: 1} function: 't.count' args_json: '"orders"')"}},
      {"/etalon.api.v1.Store/MapCall", {"PAF", R"(function: 't.count' args_json: '"orders"')"}},
      {"/etalon.api.v1.Store/Batch", {"PARWFCN"}},
      {"/etalon.api.v1.Store/Watch", {"PAC", "spaces: 'orders'"}},
      {"/etalon.api.v1.Store/ConfirmWatch", {"PAC", ConfirmationOfOrders()}},

      {"/etalon.v1.Router/Call",
       {"PAW", R"(target {int_key: 1} function: 'delete' args: '\n\006orders')"}},
      {"/etalon.v1.Router/MapCall", {"PAR", R"(function: 'scan' args: '\n\006orders')"}},
      {"/etalon.v1.Router/Pipe", {"PARWFCN"}},
      {"/etalon.v1.Router/Route", {"PARWFCN"}},
      {"/etalon.v1.Router/RouteAll", {"PARWFCN"}},
      {"/etalon.v1.Router/BucketId", {"PARWFCN"}},
      {"/etalon.v1.Router/BucketsInfo", {"PARWFCN"}},
      {"/etalon.v1.Router/Sync", {"PARWFCN"}},
      {"/etalon.v1.Router/DescribeCollection", {"PARWFCN"}},
      {"/etalon.v1.Router/Info", {"OPARWFCN"}},
      {"/etalon.v1.Router/ApplyTopology", {"O"}},

      {"/etalon.v1.Storage/Pipe", {"X"}},
      {"/etalon.v1.Storage/Call", {"X"}},
      {"/etalon.v1.Peer/Pipe", {"S"}},

      {"/etalon.v1.Admin/Info", {"OSA"}},
      {"/etalon.v1.Admin/BucketsInfo", {"OA"}},
      {"/etalon.v1.Admin/Form", {"O"}},
      {"/etalon.v1.Admin/ChangeMembers", {"O"}},
      {"/etalon.v1.Admin/TransferLeader", {"OA"}},
      {"/etalon.v1.Admin/ApplyTopology", {"O"}},
      {"/etalon.v1.Admin/ApplySettings", {"O"}},
      {"/etalon.v1.Admin/Recover", {"A"}},
      {"/etalon.v1.Admin/ReleaseQuarantine", {"A"}},
      {"/etalon.v1.Admin/Split", {"OA"}},
      {"/etalon.v1.Admin/SplitStatus", {"OA"}},
      {"/etalon.v1.Admin/AbortSplit", {"OA"}},
      {"/etalon.v1.Admin/Retire", {"O"}},
      {"/etalon.v1.Admin/Pin", {"A"}},
      {"/etalon.v1.Admin/Unpin", {"A"}},
      {"/etalon.v1.Admin/Send", {"A"}},
      {"/etalon.v1.Admin/RebalancerState", {"OA"}},
      {"/etalon.v1.Admin/Checkpoint", {"A"}},
      {"/etalon.v1.Admin/ReadIndex", {"A"}},
      {"/etalon.v1.Admin/ReadBucket", {"A"}},
      {"/etalon.v1.Admin/ReadJournal", {"A"}},
      {"/etalon.v1.Admin/Restore", {"A"}},
      {"/etalon.v1.Admin/Salvage", {"A"}},
      {"/etalon.v1.Admin/Isolate", {"A"}},
      {"/etalon.v1.Admin/Purge", {"A"}},
      {"/etalon.v1.Admin/Verify", {"OA"}},
      {"/etalon.v1.Admin/Rebuild", {"OA"}},
      {"/etalon.v1.Admin/Checksum", {"OA"}},
      {"/etalon.v1.Admin/SetTimeBack", {"A"}},
      {"/etalon.v1.Admin/ResetJournal", {"A"}},
      {"/etalon.v1.Admin/RaiseFormat", {"O"}},
      {"/etalon.v1.Admin/ApplyAddresses", {"O"}},
      {"/etalon.v1.Admin/Functions", {"OA"}},

      {"/etalon.v1.Security/Info", {"OSA"}},
      {"/grpc.health.v1.Health/Check", {"OSXPARWFCN-"}},
      {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", {"OSXPARWFCN"}},
  };
  return kTable;
}

// Kinds of callers that the table does not list.
constexpr char kUnrestricted = '*';  // Admitted to every method.
constexpr char kBadLogin = '!';      // UNAUTHENTICATED for every method.
constexpr char kBadHandshake = '#';  // Gets no connection.

std::string ExpectedVerdict(const Expectation& expectation, char kind) {
  if (kind == kBadHandshake) return "no connection";
  if (kind == kUnrestricted || expectation.admitted.find(kind) != std::string::npos) {
    return "admitted";
  }
  return kind == '-' || kind == kBadLogin ? "unauthenticated" : "denied";
}

// An admitted call may still fail, because most requests are empty.
std::string VerdictOf(const Outcome& outcome) {
  if (outcome.code == grpc::StatusCode::UNAUTHENTICATED) return "unauthenticated";
  if (outcome.code == grpc::StatusCode::PERMISSION_DENIED) return "denied";
  if (outcome.code == grpc::StatusCode::UNIMPLEMENTED) return "not served";
  if (outcome.from_server) return "admitted";
  return outcome.code == grpc::StatusCode::UNAVAILABLE ? "no connection" : "broken";
}

class MethodsTest : public SecuredCollection {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SecuredCollection::SetUp());
    // Using one message of a file links its descriptors.
    for (const auto* message :
         {api::v1::Request::descriptor(), v1::Frame::descriptor(), v1::SecurityInfo::descriptor(),
          grpc::health::v1::HealthCheckRequest::descriptor()}) {
      ASSERT_GT(message->file()->service_count(), 0);
    }
    for (const Server* server : {&storage_, &router_}) methods_[server] = MethodsOf(*server);
  }

  // The methods in the descriptors of all services that the server lists.
  std::vector<std::string> MethodsOf(const Server& server) const {
    const std::string reflection = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
    const Outcome outcome = CallOnce(Connect(server, Login("admin")), reflection,
                                     RequestOf(reflection, "list_services: '*'"));
    grpc::reflection::v1alpha::ServerReflectionResponse listed;
    EXPECT_TRUE(listed.ParseFromString(outcome.responses.at(0)));
    std::vector<std::string> methods;
    for (const auto& entry : listed.list_services_response().service()) {
      const auto* service =
          google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(entry.name());
      EXPECT_NE(service, nullptr) << "link the descriptor of " << entry.name() << " to this test";
      for (int i = 0; service != nullptr && i < service->method_count(); ++i) {
        methods.push_back("/" + entry.name() + "/" + service->method(i)->name());
      }
    }
    return methods;
  }

  void Check(const std::string& identity, char kind,
             const security::SharedCredentials& credentials) const {
    for (const auto& [server, methods] : methods_) {
      const std::shared_ptr<grpc::Channel> channel = Connect(*server, credentials);
      for (const std::string& method : methods) {
        ASSERT_TRUE(ExpectedTable().contains(method)) << method << " needs a row and a rule";
        const Expectation& expectation = ExpectedTable().at(method);
        const Outcome outcome = CallOnce(channel, method, RequestOf(method, expectation.request),
                                         {.wait_for_ready = kind != kBadHandshake});
        EXPECT_EQ(VerdictOf(outcome), ExpectedVerdict(expectation, kind))
            << identity << " calls " << method << " on " << server->name << ": " << outcome.message;
      }
    }
  }

  std::map<const Server*, std::vector<std::string>> methods_;
};

TEST_F(MethodsTest, EveryMethodHasARuleAndEveryRowAMethod) {
  std::set<std::string> served;
  for (const auto& [server, methods] : methods_) served.insert(methods.begin(), methods.end());
  std::set<std::string> rows;
  for (const auto& [method, expectation] : ExpectedTable()) {
    rows.insert(method);
    EXPECT_FALSE(expectation.admitted.empty()) << method;
  }
  EXPECT_THAT(served, ::testing::ContainerEq(rows));
}

TEST_F(MethodsTest, CallersWithoutValidCredentials) {
  const security::TestRealm foreign(realm_.realm());
  Check("plaintext", '-', nullptr);
  Check("TLS without credentials", '-', realm_.Anonymous());
  Check("a wrong password", kBadLogin, realm_.WithPassword("admin", "pass:word of reader"));
  Check("an unknown user", kBadLogin, Login("stranger"));
  Check("the certificate of an unknown user", kBadLogin, As(Role::kUser, "stranger"));
  for (const auto& [role, name] : std::map<Role, std::string>{{Role::kStorage, kReplica},
                                                              {Role::kRouter, ""},
                                                              {Role::kOperator, ""},
                                                              {Role::kUser, "admin"}}) {
    SCOPED_TRACE(std::string(security::RoleName(role)));
    Check("a foreign CA", kBadHandshake, realm_.With(foreign.Leaf(role, name)));
    Check("another collection", kBadLogin,
          realm_.With(realm_.Leaf({"other.test", role, name}, security::TestRealm::Current())));
    Check("an expired certificate", kBadHandshake,
          realm_.With(realm_.Leaf({realm_.realm(), role, name}, security::TestRealm::Expired())));
  }
}

TEST_F(MethodsTest, Roles) {
  Check("the operator", 'O', As(Role::kOperator));
  Check("a storage", 'S', As(Role::kStorage, "orders-shard-0-1"));
  Check("a storage with a shared certificate", 'S', As(Role::kStorage));
  Check("a router", 'X', As(Role::kRouter));
}

TEST_F(MethodsTest, Users) {
  for (const auto& [user, kind] : std::map<std::string, char>{{"admin", 'A'},
                                                              {"reader", 'R'},
                                                              {"writer", 'W'},
                                                              {"caller", 'F'},
                                                              {"watcher", 'C'},
                                                              {"nobody", 'N'}}) {
    Check(user + " with a password", kind, Login(user));
    Check(user + " with a certificate", kind, As(Role::kUser, user));
  }
}

TEST_F(MethodsTest, PlaintextWhileItIsAllowed) {
  policy_.accept_plaintext_clients = true;
  ApplyPolicy();
  Check("a plaintext client", 'P', nullptr);
  Check("TLS without credentials", '-', realm_.Anonymous());
  Check("reader", 'R', Login("reader"));

  policy_.accept_plaintext = true;
  ApplyPolicy();
  Check("plaintext", kUnrestricted, nullptr);
  Check("TLS without credentials", '-', realm_.Anonymous());
  Check("reader", 'R', Login("reader"));
}

}  // namespace
}  // namespace etalon::access_test
