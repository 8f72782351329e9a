// For tests: an HTTP server on loopback that does to each connection what a script says.
#pragma once

#include <openssl/ssl.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "common/time.h"
#include "env/posix/fd.h"
#include "kube/http/openssl_ptr.h"
#include "kube/http/testing/certificates.h"

namespace etalon::kube {

class HostileServer {
 public:
  // One connection, on a thread of its own. It is closed when the script returns.
  class Peer {
   public:
    // Head and body of the next request; empty when the client is gone.
    std::string Read();
    bool Write(std::string_view bytes);                      // false when the client is gone
    bool Closed(Duration limit = std::chrono::seconds(20));  // waits until the client is gone

   private:
    friend class HostileServer;
    Peer(HostileServer& server, int fd) : server_(server), fd_(fd) {}
    long Receive(char* to, std::size_t size);

    HostileServer& server_;
    const int fd_;
    OpenSslPtr<SSL, SSL_free> ssl_;
    std::string received_;
  };
  using Script = std::function<void(Peer&)>;

  enum class Family { kIpv4, kIpv6 };  // of its loopback address

  static bool HasIpv6();
  explicit HostileServer(Script script, Family family = Family::kIpv4);
  // TLS. With `client_ca` clients need a certificate of it.
  HostileServer(Script script, const Certified& certified, const std::string& client_ca = {},
                Family family = Family::kIpv4);
  ~HostileServer();  // ends all connections
  HostileServer(const HostileServer&) = delete;
  HostileServer& operator=(const HostileServer&) = delete;

  std::uint16_t port() const { return port_; }
  std::string url() const;
  std::vector<std::string> requests() const;  // all that were read, in their order

 private:
  void Accept();
  void Serve(int fd);

  const Script script_;
  const Family family_;
  OpenSslPtr<SSL_CTX, SSL_CTX_free> tls_;
  std::uint16_t port_ = 0;
  Fd listener_;
  mutable std::mutex mutex_;  // guards the next three
  bool ended_ = false;
  std::set<int> open_;
  std::vector<std::string> requests_;
  std::vector<std::thread> connections_;  // of the acceptor's
  std::thread acceptor_;                  // last: uses all above
};

}  // namespace etalon::kube
