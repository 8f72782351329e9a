// A secured server and transport over real TLS on loopback.
#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/metrics/listener.h"
#include "env/posix/fd.h"
#include "env/posix/testing/temp_dir.h"
#include "rpc/access_control.h"
#include "rpc/security_service.h"
#include "rpc/server.h"
#include "rpc/testing/pipe_service.h"
#include "rpc/testing/process.h"
#include "security/crypto.h"
#include "security/testing/test_realm.h"

namespace etalon::rpc {
namespace {

using security::Role;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kSecurityInfo[] = "/etalon.v1.Security/Info";
constexpr char kHealthMethod[] = "/grpc.health.v1.Health/Check";

class CollectingLogger final : public Logger {
 public:
  void Log(LogLevel level, std::string_view event,
           std::initializer_list<LogField> fields) override {
    const std::scoped_lock lock(mutex_);
    text_ += FormatLogLine(level, event, fields);
  }
  std::string text() {
    const std::scoped_lock lock(mutex_);
    return text_;
  }

 private:
  std::mutex mutex_;
  std::string text_;
};

grpc::Status CallOver(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                      const std::string& header = {}) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + testing::kPatience);
  if (!header.empty()) context.AddMetadata("padding", header);
  const grpc::ByteBuffer request = testing::ToBuffer("");
  grpc::ByteBuffer response;
  std::promise<grpc::Status> done;
  grpc::GenericStub(channel).UnaryCall(&context, method, {}, &request, &response,
                                       [&done](grpc::Status s) { done.set_value(std::move(s)); });
  return done.get_future().get();
}

// A TCP connection to a port of the test's own server, from a chosen loopback address.
Fd ConnectFrom(std::uint32_t source, int port) {
  Fd fd(::socket(AF_INET, SOCK_STREAM, 0));
  const timeval patience{testing::kPatience.count(), 0};
  ::setsockopt(fd.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  sockaddr_in address{AF_INET, 0, {htonl(source)}, {}};
  EXPECT_EQ(::bind(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  address = {AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
  EXPECT_EQ(::connect(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  return fd;
}

bool ServerCloses(const Fd& fd) {
  char byte = 0;
  ssize_t got = 1;
  while (got > 0 || (got < 0 && errno == EINTR)) got = ::recv(fd.get(), &byte, 1, 0);
  return got == 0 || errno == ECONNRESET;
}

class SecuredServerTest : public ::testing::Test {
 protected:
  void Start(const security::Policy& policy, const ConnectionLimits& limits = {},
             const std::string& listen = "127.0.0.1:0") {
    security::WriteFiles(server_dir_.path(), realm_.ServerFiles(Role::kStorage, "s", policy));
    state_ = SecurityState::Open(server_dir_.path(), Role::kStorage, "s", log_).value();
    const Server::Options options{.listen = listen,
                                  .health_listen = "127.0.0.1:0",
                                  .limits = {},
                                  .security = state_,
                                  .connections = limits};
    storage_.OnCore([&] {
      server_ = Server::Start(options, storage_.endpoint()->loop(), {&pipes_, &service_}).value();
    });
    address_ = testing::Local(server_->port());
  }
  void TearDown() override {
    router_.reset();
    if (server_) server_->Stop(std::chrono::milliseconds(100));
  }

  void StartRouter(const security::Policy& policy, Duration linger) {
    security::WriteFiles(router_dir_.path(), realm_.ServerFiles(Role::kRouter, "", policy));
    router_state_ = SecurityState::Open(router_dir_.path(), Role::kRouter, "r", log_).value();
    router_ = std::make_unique<testing::Process>(
        GrpcTransport::Options{"r", GrpcTransport::kStoragePipe, {}, {}, router_state_, linger});
    router_->endpoint()->SetEndWatcher([this](const NodeName&, Lane) { ++reported_ends_; });
    router_->SetAddress("s", address_);
  }
  std::size_t StaleStreams() {
    std::size_t count = 0;
    router_->OnCore([&] { count = router_->net().StaleStreams(); });
    return count;
  }

  static void SetPolicy(const TempDir& dir, const SecurityState& state,
                        const security::Policy& policy) {
    security::WriteFiles(dir.path(), {{"security.json", security::SerializePolicy(policy)}});
    ASSERT_TRUE(testing::Eventually([&] { return state.config()->policy == policy; }));
  }

  std::shared_ptr<grpc::Channel> Dial(const security::SharedCredentials& credentials) {
    return MakeChannel(address_, {credentials, Role::kStorage});
  }
  grpc::StatusCode CodeFor(const security::SharedCredentials& credentials) {
    return CallOver(Dial(credentials), kSecurityInfo).error_code();
  }
  v1::SecurityInfo Info() {
    v1::SecurityInfo info;
    storage_.OnCore([&] { info = DescribeSecurity(*server_, storage_.net()); });
    return info;
  }
  bool BecomesRejected(const std::string& limit) {
    return testing::Eventually([&] { return Info().rejected_connections().at(limit) > 0; });
  }

  const security::TestRealm realm_;
  const security::SharedCredentials operator_ = realm_.With(realm_.Leaf(Role::kOperator));
  const TempDir server_dir_, router_dir_;
  CollectingLogger log_;
  std::atomic<int> reported_ends_ = 0;
  std::shared_ptr<SecurityState> state_, router_state_;
  testing::Process storage_{"s"};
  testing::PipeService pipes_{storage_.endpoint()};
  SecurityService service_{[this] { return DescribeSecurity(*server_, storage_.net()); }};
  std::unique_ptr<Server> server_;
  std::unique_ptr<testing::Process> router_;
  std::string address_;
};

TEST_F(SecuredServerTest, TakesTlsAndPlaintextOnOnePortUntilThePolicyChanges) {
  Start({.accept_plaintext = true});
  const auto plaintext = Dial(nullptr);
  EXPECT_TRUE(CallOver(plaintext, kSecurityInfo).ok());
  EXPECT_EQ(CodeFor(operator_), grpc::OK);
  EXPECT_EQ(Info().plaintext_calls(), 1u);
  testing::RawClient stream(address_, GrpcTransport::kStoragePipe);
  ASSERT_TRUE(stream.AwaitAccepted());

  SetPolicy(server_dir_, *state_, {});
  EXPECT_EQ(stream.Finish().error_code(), grpc::UNAVAILABLE);
  EXPECT_THAT(CallOver(plaintext, kSecurityInfo).error_message(), HasSubstr("requires TLS"));
  EXPECT_EQ(CodeFor(operator_), grpc::OK);
  EXPECT_TRUE(CallOver(MakeChannel(testing::Local(server_->health_port())), kHealthMethod).ok());
}

TEST_F(SecuredServerTest, ReportsAPolicyOnlyWhenOpenStreamsFollowIt) {
  Start({.accept_plaintext = true});
  testing::RawClient stream(address_, GrpcTransport::kStoragePipe);
  ASSERT_TRUE(stream.AwaitAccepted());
  v1::SecurityInfo info;
  // The policy changes while the loop is busy, as between the admission of a call and its response.
  storage_.OnCore([&] {
    SetPolicy(server_dir_, *state_, {});
    info = DescribeSecurity(*server_, storage_.net());
  });
  EXPECT_EQ(info.policy_digest(), state_->config()->policy_digest);
  EXPECT_EQ(info.rejected_calls().at("unauthenticated"), 1U);
  EXPECT_EQ(stream.Finish().error_code(), grpc::UNAVAILABLE);
}

TEST_F(SecuredServerTest, LogsARejectedLoginWithoutThePassword) {
  Start({.users = {{"root", {{.admin = true}, {security::Sha256Hex("right-password")}}}}});
  EXPECT_EQ(CodeFor(realm_.WithPassword("root", "right-password")), grpc::OK);
  EXPECT_EQ(CodeFor(realm_.WithPassword("root", "wrong-password")), grpc::UNAUTHENTICATED);
  EXPECT_EQ(CodeFor(realm_.With(realm_.Leaf(Role::kRouter))), grpc::PERMISSION_DENIED);
  EXPECT_THAT(log_.text(), HasSubstr(R"("event":"call_rejected","caller":"user root")"));
  EXPECT_THAT(log_.text(), Not(HasSubstr("-password")));
  EXPECT_EQ(Info().rejected_calls().at("unauthenticated"), 1u);
  EXPECT_EQ(Info().rejected_calls().at("permission_denied"), 1u);
}

TEST_F(SecuredServerTest, IsNotTakenForAnotherRoleOrCollection) {
  Start({});
  EXPECT_FALSE(CallOver(MakeChannel(address_, {operator_, Role::kRouter}), kHealthMethod).ok());
  auto other = std::make_shared<security::ClientCredentials>(*operator_);
  other->realm = "other.test";
  EXPECT_FALSE(CallOver(Dial(other), kHealthMethod).ok());
  EXPECT_TRUE(CallOver(Dial(operator_), kHealthMethod).ok());
}

TEST_F(SecuredServerTest, KeepsGoodFilesAndSwitchesToANewCa) {
  Start({});
  const auto old_connection = Dial(operator_);
  ASSERT_TRUE(CallOver(old_connection, kSecurityInfo).ok());
  const auto rejects = [&](const security::Files& files, const std::string& cause) {
    security::WriteFiles(server_dir_.path(), files);
    EXPECT_TRUE(testing::Eventually([&] { return Info().load_error().find(cause) != cause.npos; }))
        << Info().load_error();
    EXPECT_EQ(CodeFor(operator_), grpc::OK);
  };
  rejects({{"tls.key", realm_.authority().key}}, "does not belong");
  const security::KeyPair expired =
      realm_.Leaf({realm_.realm(), Role::kStorage, "s"}, security::TestRealm::Expired());
  rejects({{"tls.crt", expired.certificate}, {"tls.key", expired.key}}, "expired");
  rejects(security::TestRealm("other.test").ServerFiles(Role::kStorage, "s"), "another collection");

  const security::TestRealm next;
  security::WriteFiles(server_dir_.path(), next.ServerFiles(Role::kStorage, "s"));
  ASSERT_TRUE(testing::Eventually([&] { return Info().load_error().empty(); }));
  EXPECT_EQ(CodeFor(next.With(next.Leaf(Role::kOperator))), grpc::OK);
  EXPECT_EQ(CodeFor(operator_), grpc::UNAVAILABLE);
  EXPECT_EQ(CallOver(old_connection, kSecurityInfo).error_code(), grpc::UNAUTHENTICATED);
}

TEST_F(SecuredServerTest, AReplacedStreamStillBringsItsReplies) {
  Start({.accept_plaintext = true});
  StartRouter({.dial_tls = false}, std::chrono::hours(1));
  ASSERT_EQ(router_->Send("s", Lane::kControl, "one"), SendResult::kQueued);
  const NodeName old_stream = storage_.Wait(1).at(0).from;

  SetPolicy(router_dir_, *router_state_, {});
  ASSERT_EQ(router_->Send("s", Lane::kControl, "two"), SendResult::kQueued);
  EXPECT_NE(storage_.Wait(2).at(1).from, old_stream);
  EXPECT_EQ(Info().plaintext_calls(), 2u);  // The first stream and its message.
  EXPECT_EQ(StaleStreams(), 1u);
  ASSERT_EQ(storage_.Send(old_stream, Lane::kControl, "reply"), SendResult::kQueued);
  EXPECT_EQ(router_->Wait(1).at(0).bytes, "reply");
}

TEST_F(SecuredServerTest, AReplacedStreamEndsUnreportedAndARenewalReplacesNone) {
  Start({.accept_plaintext = true});
  StartRouter({.dial_tls = false}, Duration::zero());
  router_->Send("s", Lane::kControl, "one");
  ASSERT_EQ(storage_.Wait(1).size(), 1u);
  SetPolicy(router_dir_, *router_state_, {});
  ASSERT_TRUE(testing::Eventually([&] { return StaleStreams() == 0; }));
  router_->Send("s", Lane::kControl, "two");
  const NodeName stream = storage_.Wait(2).at(1).from;

  const std::uint64_t version = router_state_->version();
  security::WriteFiles(router_dir_.path(), realm_.ServerFiles(Role::kRouter, ""));
  ASSERT_TRUE(testing::Eventually([&] { return router_state_->version() > version; }));
  SetPolicy(server_dir_, *state_, {});
  router_->Send("s", Lane::kControl, "three");
  EXPECT_EQ(storage_.Wait(3).at(2).from, stream);
  EXPECT_EQ(reported_ends_, 0);
}

TEST_F(SecuredServerTest, LimitsConnectionsWithoutLockingOutUsers) {
  Start({}, {.total = 4, .per_peer = 2, .handshake = std::chrono::hours(1)});
  std::vector<Fd> idle;
  for (const std::uint32_t source : {1u, 1u, 2u, 2u, 2u}) {
    idle.push_back(ConnectFrom(INADDR_LOOPBACK + source, server_->port()));
  }
  EXPECT_TRUE(ServerCloses(idle.back()));
  EXPECT_TRUE(BecomesRejected(kPeerLimit));
  EXPECT_EQ(CodeFor(operator_), grpc::OK);
  EXPECT_TRUE(ServerCloses(idle.front()));
  EXPECT_TRUE(BecomesRejected(kTotalLimit));
}

TEST_F(SecuredServerTest, FreesTheSlotOfAConnectionThatGrpcHasClosed) {
  Start({}, {.per_peer = 1});
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(testing::Eventually([&] { return CodeFor(operator_) == grpc::OK; }));
  }
}

TEST_F(SecuredServerTest, ClosesAConnectionThatStallsInTheHandshake) {
  Start({}, {.handshake = std::chrono::milliseconds(200)});
  const Fd silent = ConnectFrom(INADDR_LOOPBACK, server_->port());
  const Fd slow_tls = ConnectFrom(INADDR_LOOPBACK, server_->port());
  const Fd slow_plaintext = ConnectFrom(INADDR_LOOPBACK, server_->port());
  ::send(slow_tls.get(), "\x16", 1, MSG_NOSIGNAL);
  ::send(slow_plaintext.get(), "P", 1, MSG_NOSIGNAL);
  EXPECT_TRUE(ServerCloses(silent));
  EXPECT_TRUE(ServerCloses(slow_tls));
  EXPECT_TRUE(ServerCloses(slow_plaintext));
  EXPECT_TRUE(BecomesRejected(kHandshakeTimeout));
}

TEST_F(SecuredServerTest, LimitsTheBytesOfAnonymousConnectionsOnly) {
  // Every connection exceeds this limit with its handshake.
  Start({}, {.unauthenticated_bytes = 1, .byte_grace = std::chrono::seconds(2)}, "[::]:0");
  std::vector<std::shared_ptr<grpc::Channel>> users = {Dial(operator_)};
  if (const auto ipv6 = metrics::OpenListener({"::1", 0}); ipv6.ok()) {
    const Fd probe(ipv6->fd);
    users.push_back(MakeChannel(JoinHostPort("::1", static_cast<std::uint16_t>(server_->port())),
                                {operator_, Role::kStorage}));
  }
  for (const auto& user : users) ASSERT_TRUE(CallOver(user, kSecurityInfo).ok());
  testing::RawClient anonymous(address_, kHealthMethod);
  EXPECT_EQ(anonymous.Finish().error_code(), grpc::UNAVAILABLE);
  ASSERT_TRUE(BecomesRejected(kByteLimit));
  EXPECT_EQ(Info().rejected_connections().at(kByteLimit), 1u);
}

TEST_F(SecuredServerTest, LimitsHeadersAndAnonymousCalls) {
  Start({});
  EXPECT_FALSE(CallOver(Dial(operator_), kSecurityInfo, std::string(9000, 'x')).ok());
  EXPECT_TRUE(CallOver(Dial(operator_), kSecurityInfo, std::string(4000, 'x')).ok());
  std::vector<std::unique_ptr<testing::RawClient>> stalled;
  ASSERT_TRUE(testing::Eventually([&] {
    for (int i = 0; i < 16; ++i) {
      stalled.push_back(std::make_unique<testing::RawClient>(address_, kHealthMethod));
    }
    return CallOver(Dial(nullptr), kHealthMethod).error_code() == grpc::RESOURCE_EXHAUSTED;
  }));
  EXPECT_GE(stalled.size(), AccessControl::kMaxAnonymousCalls);
  EXPECT_EQ(CodeFor(operator_), grpc::OK);
  stalled.clear();
  EXPECT_TRUE(testing::Eventually([&] { return CallOver(Dial(nullptr), kHealthMethod).ok(); }));
}

}  // namespace
}  // namespace etalon::rpc
