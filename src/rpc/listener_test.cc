#include "rpc/listener.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "env/posix/testing/temp_dir.h"
#include "rpc/listen_address.h"
#include "rpc/listen_sockets.h"
#include "rpc/server.h"
#include "rpc/testing/pipe_service.h"
#include "rpc/testing/process.h"

namespace etalon::rpc {
namespace {

// A plaintext server with a pipe, and a method that fails on a stale connection as a write does.
class PlaintextServer final : public Service {
 public:
  explicit PlaintextServer(const std::string& listen)
      : server_(Server::Start({.listen = listen, .health_listen = "", .limits = {}},
                              process_.endpoint()->loop(), {this, &pipe_})) {}
  ~PlaintextServer() override {
    if (server_.ok()) (*server_)->Stop(testing::kPatience);
  }

  static bool Write(const std::string& address) {
    return testing::RawClient(address, kMethod).Finish().ok();
  }

  Status status() const { return server_.status(); }
  Server* operator->() { return (*server_).get(); }

 private:
  static constexpr char kMethod[] = "/test.Store/Write";

  class Reply final : public ServerCall {
   public:
    Reply(std::unique_ptr<Incoming> call, bool stale) : ServerCall(std::move(call)) {
      Finish(stale ? grpc::Status::CANCELLED : grpc::Status::OK);
    }

   private:
    void OnDone() override { delete this; }
  };

  void AddTo(Methods* methods) override {
    methods->Add(kMethod, [](std::unique_ptr<ServerCall::Incoming> call) {
      const bool stale = call->listener->CloseIfStale(call->context.peer());
      new Reply(std::move(call), stale);
    });
  }

  testing::Process process_{"a"};
  testing::PipeService pipe_{process_.endpoint()};
  Result<std::unique_ptr<Server>> server_;
};

// Connects, sends a byte, and returns the name that gRPC would give to `client`.
std::string ConnectAndSend(const Fd& client, const Fd& listening) {
  sockaddr_in address{};
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  EXPECT_EQ(::getsockname(listening.get(), generic, &size), 0);
  EXPECT_EQ(::connect(client.get(), generic, size), 0);
  EXPECT_EQ(::send(client.get(), "P", 1, MSG_NOSIGNAL), 1);
  EXPECT_EQ(::getsockname(client.get(), generic, &size), 0);
  std::array<char, INET_ADDRSTRLEN> host{};
  ::inet_ntop(AF_INET, &address.sin_addr, host.data(), host.size());
  return "ipv4:" + JoinHostPort(host.data(), ntohs(address.sin_port));
}

TEST(ListenAddress, HasTheSyntaxOfGrpc) {
  using enum ListenAddress::Kind;
  const std::vector<std::pair<std::string, ListenAddress>> forms = {
      {"a:1", {kTcp, "a", "1"}},
      {"dns:///a:1", {kTcp, "a", "1"}},
      {"dns:a:http", {kTcp, "a", "80"}},
      {"a", {kTcp, "a", "443"}},
      {"a:", {kTcp, "a", "443"}},
      {"::1", {kTcp, "::1", "443"}},
      {"[::1]", {kTcp, "::1", "443"}},
      {"[fe80::1%eth0]:1", {kTcp, "fe80::1%eth0", "1"}},
      {"%5Bfe80::1%252%5D:1", {kTcp, "fe80::1%2", "1"}},
      {"unix:a%20b%", {kUnix, "a b%", ""}},
      {"unix-abstract:a%00b", {kUnixAbstract, std::string("a\0b", 3), ""}}};
  for (const auto& [text, expected] : forms) {
    const auto parsed = ParseListenAddress(text);
    EXPECT_TRUE(parsed.ok() && *parsed == expected) << text;
  }
  for (const char* text : {"", ":1", "dns:///", "[::1", "[::1]1", "[]:1"}) {
    EXPECT_EQ(ParseListenAddress(text).status().code(), Code::kInvalidArgument) << text;
  }
}

TEST(Listener, AcceptsOnEveryAddressAndMarksEachBacklogStale) {
  // The repeated address cannot be bound.
  auto sockets = ListenSockets::BindHosts({"127.0.49.1", "127.0.49.1", "127.0.49.2"}, 0);
  ASSERT_TRUE(sockets.ok());
  const std::vector<Fd>& listening = (*sockets)->descriptors();
  ASSERT_EQ(listening.size(), 2u);
  NullLogger log;
  std::vector<Fd> accepted;
  std::atomic<std::size_t> count = 0;
  const auto listener =
      Listener::Open(*std::move(sockets), {.silence = std::chrono::hours(1)}, log).value();
  std::vector<Fd> clients;
  const auto connect = [&](const Fd& socket) {
    // Binding first gives each client a port of its own, whichever address it connects to.
    const Fd& client = clients.emplace_back(::socket(AF_INET, SOCK_STREAM, 0));
    sockaddr_in any{};
    any.sin_family = AF_INET;
    EXPECT_EQ(::bind(client.get(), reinterpret_cast<sockaddr*>(&any), sizeof any), 0);
    return ConnectAndSend(client, socket);
  };
  const auto all_accepted = [&] { return count == clients.size(); };

  const std::array old_peers = {connect(listening[0]), connect(listening[1])};
  for (const Fd& socket : listening) {
    pollfd backlog{.fd = socket.get(), .events = POLLIN, .revents = 0};
    ASSERT_TRUE(testing::Eventually([&] { return ::poll(&backlog, 1, 0) == 1; }));
  }
  listener->MarkAllStale();
  listener->Start([&](int fd, bool) {
    accepted.emplace_back(fd);
    ++count;
  });
  ASSERT_TRUE(testing::Eventually(all_accepted));
  const std::array new_peers = {connect(listening[0]), connect(listening[1])};
  ASSERT_TRUE(testing::Eventually(all_accepted));
  for (const std::string& peer : old_peers) EXPECT_TRUE(listener->CloseIfStale(peer));
  for (const std::string& peer : new_peers) EXPECT_FALSE(listener->CloseIfStale(peer));
}

TEST(Listener, ServesNamesAndWildcards) {
  for (const char* listen : {"localhost:0", "dns:///127.0.0.1:0", "[::]:0", "*:0"}) {
    PlaintextServer server(listen);
    ASSERT_TRUE(server.status().ok()) << listen;
    EXPECT_TRUE(PlaintextServer::Write(testing::Local(server->port()))) << listen;
  }
}

TEST(Listener, ServesUnixSockets) {
  const TempDir directory;
  const std::string path = directory.path() + "/socket";
  for (const char* scheme : {"unix:", "unix://", "unix-abstract:"}) {
    const PlaintextServer server(scheme + path);
    ASSERT_TRUE(server.status().ok()) << scheme;
    EXPECT_TRUE(PlaintextServer::Write(scheme + path)) << scheme;
  }
  EXPECT_FALSE(std::filesystem::exists(path));
}

TEST(Listener, AStallClosesUnixConnectionsAndThenWritesResume) {
  const TempDir directory;
  const std::string address = "unix:" + directory.path() + "/socket";
  PlaintextServer server(address);
  ASSERT_TRUE(server.status().ok());
  testing::RawClient old_client(address, GrpcTransport::kStoragePipe);
  ASSERT_TRUE(old_client.AwaitAccepted());
  server->MarkConnectionsStale();
  EXPECT_FALSE(PlaintextServer::Write(address));
  EXPECT_EQ(old_client.Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_TRUE(testing::Eventually([&] { return PlaintextServer::Write(address); }));
}

TEST(ListenSockets, ReplacesOnlyASocketFileAndRemovesOnlyItsOwn) {
  const TempDir directory;
  const std::string path = directory.path() + "/socket";
  const ListenAddress address{ListenAddress::Kind::kUnix, path, ""};
  const auto first = ListenSockets::Bind(address);
  const auto second = ListenSockets::Bind(address);
  ASSERT_TRUE(first.ok() && second.ok());
  (*first)->Close();
  EXPECT_TRUE(std::filesystem::is_socket(path));
  (*second)->Close();
  std::ofstream(path) << "data";
  EXPECT_FALSE(ListenSockets::Bind(address).ok());
  EXPECT_TRUE(std::filesystem::is_regular_file(path));
  EXPECT_FALSE(ListenSockets::Bind({address.kind, path + std::string(108, 'x'), ""}).ok());
}

}  // namespace
}  // namespace etalon::rpc
