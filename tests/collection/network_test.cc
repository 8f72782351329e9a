// Addresses: new ones for all replicas at once, copies of a collection, proxy variables and IPv6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "common/address.h"
#include "env/posix/fd.h"
#include "operator/platform/local/ports.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

Settings SmallCollection() {
  Settings settings;
  settings.routers = 1;
  settings.store = "memory";
  return settings;
}

void PutMarker(Collection& collection, const std::string& value) {
  collection.Await("the write of " + value, [&] {
    return collection.Ctl({"put", "accounts", "alice", "marker", value}).code == 0;
  });
}

void ExpectMarker(Collection& collection, const std::string& value) {
  Collection::Output output;
  collection.Await("a read", [&] {
    output = collection.Ctl({"get", "accounts", "alice", "marker"});
    return output.code == 0;
  });
  EXPECT_EQ(output.text, value + "\n");
}

// A socket after `attach`, which is bind or connect; none if that fails.
Fd TcpSocket(const HostPort& address, int (*attach)(int, const sockaddr*, socklen_t)) {
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  if (::getaddrinfo(address.host.c_str(), port.c_str(), nullptr, &found) != 0) return {};
  Fd socket(::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const bool attached = attach(socket.get(), found->ai_addr, found->ai_addrlen) == 0;
  ::freeaddrinfo(found);
  return attached ? std::move(socket) : Fd();
}

// Never accepts a connection.
Fd SilentListener(const HostPort& address) {
  Fd socket = TcpSocket(address, &::bind);
  ::listen(socket.get(), SOMAXCONN);
  return socket;
}

std::uint16_t PortOf(const Fd& listener) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  ::getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

bool HasWaitingConnection(const Fd& listener) {
  pollfd wait{listener.get(), POLLIN, 0};
  return ::poll(&wait, 1, 0) != 0;
}

// The whole response; empty if there is no connection.
std::string HttpGet(const HostPort& server, const std::string& path) {
  const Fd socket = TcpSocket(server, &::connect);
  if (!socket) return "";
  const std::string request = "GET " + path + " HTTP/1.0\r\n\r\n";
  ::send(socket.get(), request.data(), request.size(), MSG_NOSIGNAL);
  std::string response;
  std::array<char, 4096> part{};
  for (ssize_t n = 0; (n = ::recv(socket.get(), part.data(), part.size(), 0)) > 0;)
    response.append(part.data(), static_cast<std::size_t>(n));
  return response;
}

// Starts a sidecar for the first storage on `listen_host`, and expects to find that storage's
// metrics at `scrape_host`.
void ExpectSidecarWorks(const Collection& collection, const std::string& listen_host,
                        const std::string& scrape_host,
                        const std::vector<std::string>& environment = {}) {
  const std::string log = collection.dir() + "/logs/sidecar.log";
  std::filesystem::remove(log);
  const auto sidecar = controller::Spawn(
      {.command = {std::string(ETALON_BIN_DIR) + "/etalon-sidecar", "--storage",
                   collection.storages().front().address, "--listen", JoinHostPort(listen_host, 0)},
       .log_path = log,
       .die_with_parent = true,
       .environment = environment});
  ASSERT_TRUE(sidecar.ok()) << sidecar.status().ToString();
  const std::string listening = R"("listen":")";
  collection.Await("the sidecar serves the storage's metrics", [&] {
    const std::string text = ReadText(log);
    const std::size_t at = text.find(listening);
    if (at == std::string::npos) return false;
    const std::size_t begin = at + listening.size();
    const auto address = SplitHostPort(text.substr(begin, text.find('"', begin) - begin));
    // The sidecar learns the replica's name from the storage.
    return address.ok() && Times(HttpGet({scrape_host, address->port}, "/metrics"),
                                 collection.storages().front().name) > 0;
  });
  controller::SendSignal(*sidecar, SIGKILL);
  collection.Await("the sidecar has ended", [&] { return controller::Reap(*sidecar).has_value(); });
}

class NewAddressesTest : public ::testing::Test {
 protected:
  // Leaves a stopped collection with one record, and listeners on the ports of its storages.
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(collection_.Start());
    PutMarker(collection_, "before");
    const std::vector<Process> storages = collection_.storages();
    collection_.StopOperator();
    for (const Process& storage : storages) {
      // If another test has taken the port, it is occupied just as well.
      squatters_.push_back(SilentListener(SplitHostPort(storage.address).value()));
    }
  }

  Collection collection_{SmallCollection()};
  std::vector<Fd> squatters_;
};

TEST_F(NewAddressesTest, AShardWhosePortsAreAllTakenElectsALeader) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ExpectMarker(collection_, "before");
}

// No topology is on record, so the replicas start without one and only the operator can tell them.
TEST_F(NewAddressesTest, AdoptedDisksElectALeader) {
  for (const auto& entry : std::filesystem::directory_iterator(collection_.dir())) {
    const std::string name = entry.path().filename();
    if (name != "storage" && name != "collection.json") std::filesystem::remove_all(entry.path());
  }
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ExpectMarker(collection_, "before");
}

TEST(CopiedCollection, RunsBesideItsOriginalWithoutTouchingIt) {
  Collection original(SmallCollection());
  ASSERT_NO_FATAL_FAILURE(original.Start());
  PutMarker(original, "original");
  const std::vector<Process> processes = original.storages();

  Collection copy(SmallCollection());
  original.Await("a complete copy", [&] {  // a temporary file may vanish while it is copied
    std::error_code error;
    std::filesystem::remove_all(copy.dir());
    std::filesystem::copy(original.dir(), copy.dir(), std::filesystem::copy_options::recursive,
                          error);
    return !error;
  });
  // Its endpoints.json still lists the original's processes.
  const Collection::Output early = copy.Ctl({"put", "accounts", "alice", "marker", "too early"});
  EXPECT_NE(early.code, 0);
  EXPECT_THAT(early.text, ::testing::HasSubstr("another deployment"));

  ASSERT_NO_FATAL_FAILURE(copy.Start());
  ExpectMarker(copy, "original");
  PutMarker(copy, "copy");
  ExpectMarker(copy, "copy");
  ExpectMarker(original, "original");

  // What the copy's replicas and operator would send if they had the original's addresses.
  const Process& replica = processes.front();
  const auto info = copy.Info(replica.name);
  ASSERT_TRUE(info);
  const Addressee in_copy{CollectionId(info->collection()), DeploymentId(info->deployment()),
                          replica.name};
  EXPECT_EQ(rpc::StorageClient(replica.address, in_copy).Info(kCallDeadline).status().code(),
            Code::kFailedPrecondition);
  v1::ApplyAddressesRequest addresses;
  addresses.mutable_topology()->set_version(99);
  addresses.mutable_topology()->set_collection(info->collection());
  addresses.mutable_topology()->set_deployment(info->deployment());
  EXPECT_EQ(original.storage(replica.name).ApplyAddresses(addresses, kCallDeadline).reason(),
            Reason::kInvalidCfg);

  copy.StopOperator();
  for (const Process& process : processes) EXPECT_TRUE(original.IsAlive(process)) << process.name;
  ExpectMarker(original, "original");
}

TEST(ProxyVariables, AreIgnored) {
  const Fd proxy = SilentListener({"127.0.0.1", 0});
  ASSERT_TRUE(proxy);
  const std::string url = "http://" + JoinHostPort("127.0.0.1", PortOf(proxy));
  Settings settings = SmallCollection();
  settings.environment = {"http_proxy=" + url, "https_proxy=" + url, "grpc_proxy=" + url,
                          "no_proxy=", "no_grpc_proxy="};
  Collection collection(settings);
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  PutMarker(collection, "direct");
  ExpectMarker(collection, "direct");
  ExpectSidecarWorks(collection, "127.0.0.1", "127.0.0.1", settings.environment);
  EXPECT_FALSE(HasWaitingConnection(proxy));
}

TEST(Ipv6, AWholeCollectionRunsOnLoopback) {
  if (!controller::IsPortFree(0, "::1")) GTEST_SKIP() << "this machine has no address ::1";
  Settings settings = SmallCollection();
  settings.host = "::1";
  Collection collection(settings);
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  for (const auto& processes : {collection.storages(), collection.routers()}) {
    for (const Process& process : processes)
      EXPECT_THAT(process.address, ::testing::StartsWith("[::1]:"));
  }
  PutMarker(collection, "six");
  ExpectMarker(collection, "six");
  ExpectSidecarWorks(collection, "::1", "::1");
  // Pods listen on 0.0.0.0, whichever family their address has.
  ExpectSidecarWorks(collection, "0.0.0.0", "::1");
}

}  // namespace
}  // namespace etalon::e2e
