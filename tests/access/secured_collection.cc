#include "tests/access/secured_collection.h"

#include <chrono>
#include <csignal>
#include <fstream>
#include <iterator>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "env/posix/testing/becomes_true.h"
#include "proto/format.h"
#include "rpc/channel.h"
#include "rpc/client/router_client.h"
#include "rpc/client/security_client.h"
#include "rpc/client/storage_client.h"
#include "security/crypto.h"

namespace etalon::access_test {
namespace {

using security::Role;

constexpr std::chrono::seconds kSetupTimeout{30};
constexpr std::uint32_t kBucketCount = 4;

constexpr char kModule[] = R"lua(
return {
  count = etalon.read_only(function(tx, space)
    local n = 0
    for _ in tx.space[space]:scan() do n = n + 1 end
    return n
  end),
  mark = etalon.read_write(function(tx, space)
    tx.space.orders:put("mark", space)
    return (pcall(function() tx.space[space]:put("mark", space) end))
  end),
})lua";

std::string PasswordOf(const std::string& user) { return "pass:word of " + user; }

// Repeats `step` until it succeeds, because a new process or leader may not be ready yet.
template <class Step>
Status Retry(Step step) {
  Status status;
  BecomesTrue([&] { return (status = step()).ok(); });
  return status;
}

}  // namespace

void SecuredCollection::SetUp() {
  for (const auto& [name, grants] :
       std::vector<std::pair<std::string, security::Grants>>{{"admin", {.admin = true}},
                                                             {"nobody", {}},
                                                             {"reader", {.read = {"orders"}}},
                                                             {"writer", {.write = {"orders"}}},
                                                             {"caller", {.function = {"orders"}}},
                                                             {"watcher", {.watch = {"orders"}}}}) {
    policy_.users[name] = {.grants = grants,
                           .password_digests = {security::Sha256Hex(PasswordOf(name))},
                           .certificate = true};
  }
  Status status = Start(&storage_);
  if (status.ok()) status = Start(&router_);
  if (status.ok()) status = Bootstrap();
  if (status.ok()) status = Fill();
  ASSERT_TRUE(status.ok()) << status.ToString() << "\n" << LogOf(storage_) << LogOf(router_);
}

void SecuredCollection::TearDown() {
  for (const Server* server : {&router_, &storage_}) {
    if (!server->process) continue;
    EXPECT_TRUE(controller::IsAlive(server->process)) << LogOf(*server);
    EXPECT_EQ(LogOf(*server).find("pass:word"), std::string::npos) << "a password was logged";
    controller::SendSignal(server->process, SIGKILL);
    EXPECT_TRUE(BecomesTrue([&] { return controller::Reap(server->process).has_value(); }));
  }
}

std::string SecuredCollection::PathOf(const Server& server, const std::string& suffix) const {
  return directory_.path() + "/" + server.name + suffix;
}

std::string SecuredCollection::LogOf(const Server& server) const {
  std::ifstream log(PathOf(server, ".log"));
  return {std::istreambuf_iterator<char>(log), {}};
}

Status SecuredCollection::Start(Server* server) {
  const bool storage = server->role == Role::kStorage;
  security::WriteFiles(PathOf(*server, ".security"),
                       realm_.ServerFiles(server->role, storage ? server->name : "", policy_));
  controller::SpawnOptions options{
      .command = {storage ? ETALON_BIN_DIR "/etalon-storage" : ETALON_BIN_DIR "/etalon-router",
                  "--name", server->name, "--collection", ToHex(kCollection)},
      .log_path = PathOf(*server, ".log"),
      .die_with_parent = true,
      .environment = {"ETALON_SECURITY_DIR=" + PathOf(*server, ".security")}};
  if (storage) {
    options.command.insert(options.command.end(),
                           {"--shard-uid", ToHex(kShard), "--data", PathOf(*server, ".data"),
                            "--store", "memory", "--reserve-bytes", "0"});
  }
  ETALON_ASSIGN_OR_RETURN(server->process, controller::Spawn(options));
  return Retry([&] {
    const std::string log = LogOf(*server);
    const std::size_t port = log.find("port", log.find("started"));
    if (log.find('\n', port) == std::string::npos) return Internal("the process has not started");
    const int number = std::stoi(log.substr(log.find_first_of("0123456789", port)));
    server->address = "127.0.0.1:" + std::to_string(number);
    return OkStatus();
  });
}

v1::Topology SecuredCollection::Topology() const {
  v1::Topology topology;
  topology.set_version(1);
  topology.set_collection(kCollection);
  topology.set_collection_name("orders");
  topology.set_bucket_count(kBucketCount);
  topology.set_complete(true);
  for (const char* name : {"orders", "secrets"}) {
    v1::Space& space = *topology.add_spaces();
    space.set_name(name);
    space.set_number(topology.spaces_size());
  }
  v1::ShardInfo& shard = *topology.add_shards();
  shard.set_name("shard-0");
  shard.set_uid(kShard);
  shard.set_state(v1::SHARD_NORMAL);
  shard.add_initial()->set_last(kBucketCount - 1);
  v1::ReplicaInfo& replica = *shard.add_replicas();
  replica.set_name(kReplica);
  replica.set_address(storage_.address);
  return topology;
}

Status SecuredCollection::Bootstrap() const {
  v1::FormRequest form;
  form.set_collection(kCollection);
  form.set_shard(kShard);
  form.set_format(kMaxFormat);
  *form.mutable_topology() = Topology();
  form.add_ranges()->set_last(kBucketCount - 1);
  form.mutable_settings()->set_version(1);
  v1::FunctionsRequest functions;
  v1::FunctionModule& module = *functions.mutable_check()->add_modules();
  module.set_name("t");
  module.set_source(kModule);

  rpc::StorageClient storage(storage_.address, {}, As(Role::kOperator));
  v1::MemberInfo& member = *form.add_members();
  member.set_name(kReplica);
  ETALON_RETURN_IF_ERROR(Retry([&] {
    member.set_member(StorageInfo().member());
    return storage.Form(form, kSetupTimeout);
  }));
  ETALON_RETURN_IF_ERROR(Retry([&]() -> Status {
    v1::ApplySettingsRequest request;
    request.mutable_settings()->set_version(2);
    ETALON_ASSIGN_OR_RETURN(*request.mutable_settings()->mutable_functions(),
                            storage.Functions(functions, kSetupTimeout));
    request.mutable_settings()->mutable_functions()->set_version(1);
    return storage.ApplySettings(request, kSetupTimeout);
  }));
  rpc::RouterClient router(router_.address, {}, As(Role::kOperator));
  return Retry([&] { return router.ApplyTopology(form.topology(), kSetupTimeout); });
}

Status SecuredCollection::Fill() const {
  v1::TxnArgs args;
  for (const std::string space : {"orders", "secrets"}) {
    for (const char* key : {"a", "b"}) {
      v1::Mutation& mutation = *args.add_mutations();
      mutation.set_space(space);
      mutation.set_key(key);
      mutation.set_put("value in " + space);
    }
  }
  v1::ClientCall call;
  call.mutable_target()->set_int_key(1);
  call.set_function("txn");
  call.set_args(args.SerializeAsString());
  rpc::RouterClient router(router_.address, {}, Login("admin"));
  return Retry([&] { return router.Call(call, kSetupTimeout).status(); });
}

void SecuredCollection::ApplyPolicy() {
  const std::string text = security::SerializePolicy(policy_);
  for (const Server* server : {&storage_, &router_}) {
    security::WriteFiles(PathOf(*server, ".security"), {{security::kPolicyFile, text}});
  }
  for (const Server* server : {&storage_, &router_}) {
    rpc::SecurityClient client(server->address, server->role, {}, As(Role::kOperator));
    ASSERT_TRUE(BecomesTrue([&] {
      const auto info = client.Info(kSetupTimeout);
      return info.ok() && info->policy_digest() == security::Sha256Hex(text);
    }));
  }
}

std::shared_ptr<grpc::Channel> SecuredCollection::Connect(
    const Server& server, const security::SharedCredentials& credentials) {
  return rpc::MakeChannel(server.address, rpc::Tls{credentials, server.role});
}

security::SharedCredentials SecuredCollection::Login(const std::string& user) const {
  return realm_.WithPassword(user, PasswordOf(user));
}

security::SharedCredentials SecuredCollection::As(Role role, const std::string& name) const {
  return realm_.With(realm_.Leaf(role, name));
}

v1::InfoResponse SecuredCollection::StorageInfo() const {
  const auto info =
      rpc::StorageClient(storage_.address, {}, As(Role::kOperator)).Info(kSetupTimeout);
  return info.ok() ? *info : v1::InfoResponse();
}

}  // namespace etalon::access_test
