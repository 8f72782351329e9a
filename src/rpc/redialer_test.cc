#include "rpc/redialer.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "common/check.h"
#include "env/posix/fd.h"
#include "rpc/testing/pipe_service.h"
#include "rpc/testing/process.h"

namespace etalon::rpc {
namespace {

// Resolves every name to 127.0.0.1, except that it rejects a given number of lookups.
class NameServer {
 public:
  NameServer() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    ETALON_CHECK(::bind(socket_.get(), generic, size) == 0 &&
                     ::getsockname(socket_.get(), generic, &size) == 0,
                 "cannot bind the name server");
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this] { Serve(); });
  }
  ~NameServer() {
    ::shutdown(socket_.get(), SHUT_RDWR);
    thread_.join();
  }
  NameServer(const NameServer&) = delete;
  NameServer& operator=(const NameServer&) = delete;

  std::string Target(int port) const {
    return "dns://" + testing::Local(port_) + "/storage.test.:" + std::to_string(port);
  }

  std::atomic<int> rejections_left = 0;
  // It never responds to this many of the first clients. Each lookup has its own socket.
  std::atomic<std::size_t> lost_lookups = 0;

 private:
  void Serve() {
    for (std::array<char, 512> bytes{};;) {
      sockaddr_in client{};
      socklen_t size = sizeof client;
      auto* generic = reinterpret_cast<sockaddr*>(&client);
      const auto got = ::recvfrom(socket_.get(), bytes.data(), bytes.size(), 0, generic, &size);
      if (got <= 0) return;
      if (ignored_ports_.size() < lost_lookups) ignored_ports_.insert(client.sin_port);
      if (ignored_ports_.contains(client.sin_port)) continue;
      const std::string response = Respond(std::string(bytes.data(), got));
      ::sendto(socket_.get(), response.data(), response.size(), 0, generic, size);
    }
  }

  // RFC 1035: a header of 12 bytes, and a question of name, type and class.
  std::string Respond(std::string query) {
    using std::string_literals::operator""s;
    const std::size_t name_end = query.find('\0', 12);
    const bool wants_ipv4 = query.at(name_end + 2) == 1;
    const bool found = wants_ipv4 && rejections_left-- <= 0;
    query.resize(name_end + 5);
    query.replace(2, 10, found ? "\x81\x80\0\1\0\1\0\0\0\0"s : "\x81\x83\0\1\0\0\0\0\0\0"s);
    return found ? query + "\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1"s : query;
  }

  Fd socket_{::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  int port_ = 0;
  std::set<in_port_t> ignored_ports_;
  std::thread thread_;
};

class RedialerTest : public ::testing::Test {
 protected:
  RedialerTest() {
    StartServer();
    client_.SetAddress("storage", dns_.Target(port_));
  }
  ~RedialerTest() override { StopServer(); }

  void StartServer() {
    storage_ = std::make_unique<testing::Process>("storage", "");
    storage_->on_message = [this](const testing::Process::Message&) { ++received_; };
    service_ = std::make_unique<testing::PipeService>(storage_->endpoint(), Duration::zero());
    server_ = Server::Start({.listen = testing::Local(port_), .health_listen = "", .limits = {}},
                            storage_->endpoint()->loop(), {service_.get()})
                  .value();
    port_ = server_->port();
  }
  void StopServer() {
    storage_->endpoint()->BeginClose();
    server_->Stop(Duration::zero());
    server_.reset();
    service_.reset();
    storage_.reset();
  }
  // This uses one of the two lanes, so all lookups are for one channel.
  void Send() { client_.Send("storage", Lane::kControl, "message"); }
  bool Arrives() {
    const int before = received_;
    return testing::Eventually([&] {
      Send();
      return received_ > before;
    });
  }

  NameServer dns_;
  std::atomic<int> received_ = 0;
  std::unique_ptr<testing::Process> storage_;
  testing::Process client_{"router", GrpcTransport::kStoragePipe};
  std::unique_ptr<testing::PipeService> service_;
  std::unique_ptr<Server> server_;
  int port_ = 0;
};

// A single channel takes over 40 s for that many lookups.
TEST_F(RedialerTest, LookupsDoNotSlowDownDuringAnOutage) {
  dns_.rejections_left = 8;
  EXPECT_TRUE(Arrives());
}

// Such a lookup takes over a minute to fail.
TEST_F(RedialerTest, AStreamDoesNotWaitForLostLookups) {
  dns_.lost_lookups = 2;
  EXPECT_TRUE(Arrives());
}

TEST_F(RedialerTest, TheLastKnownAddressWorksDuringAnOutage) {
  ASSERT_TRUE(Arrives());
  dns_.rejections_left = 1000;
  StopServer();
  ASSERT_TRUE(testing::Eventually([this] {
    Send();
    return dns_.rejections_left <= 1000 - 6;  // By then it has dialed again.
  }));
  StartServer();
  EXPECT_TRUE(Arrives());
}

}  // namespace
}  // namespace etalon::rpc
