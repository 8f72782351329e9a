#include "kube/http/testing/hostile_server.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <openssl/pem.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <charconv>
#include <csignal>

#include "common/address.h"
#include "common/check.h"

namespace etalon::kube {
namespace {

OpenSslPtr<BIO, BIO_free> Reader(const std::string& text) {
  return OpenSslPtr<BIO, BIO_free>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

OpenSslPtr<X509, X509_free> CertificateOf(const std::string& pem) {
  return OpenSslPtr<X509, X509_free>(
      PEM_read_bio_X509(Reader(pem).get(), nullptr, nullptr, nullptr));
}

}  // namespace

long HostileServer::Peer::Receive(char* to, std::size_t size) {
  if (ssl_ == nullptr) return ::recv(fd_, to, size, 0);
  return SSL_read(ssl_.get(), to, static_cast<int>(size));
}

std::string HostileServer::Peer::Read() {
  constexpr std::string_view kLength = "Content-Length:";
  std::array<char, 4096> buffer;
  while (true) {
    if (const std::size_t head = received_.find("\r\n\r\n"); head != std::string::npos) {
      std::size_t body = 0;
      if (const std::size_t at = received_.find(kLength); at < head) {
        std::from_chars(&received_[at + kLength.size()], &received_[head], body);
      }
      const std::size_t whole = head + 4 + body;
      if (received_.size() >= whole) {
        std::string request = received_.substr(0, whole);
        received_.erase(0, whole);
        const std::lock_guard lock(server_.mutex_);
        server_.requests_.push_back(request);
        return request;
      }
    }
    const long size = Receive(buffer.data(), buffer.size());
    if (size <= 0) return "";
    received_.append(buffer.data(), static_cast<std::size_t>(size));
  }
}

bool HostileServer::Peer::Write(std::string_view bytes) {
  while (!bytes.empty()) {
    const long size = ssl_ == nullptr
                          ? ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL)
                          : SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size()));
    if (size <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(size));
  }
  return true;
}

bool HostileServer::Peer::Closed(Duration limit) {
  pollfd wait{fd_, POLLIN, 0};
  const auto limit_ms = std::chrono::duration_cast<std::chrono::milliseconds>(limit).count();
  char byte = 0;
  return ::poll(&wait, 1, static_cast<int>(limit_ms)) == 1 && Receive(&byte, 1) <= 0;
}

namespace {

// Returns the port, or 0 on failure.
std::uint16_t ListenOnLoopback(HostileServer::Family family, Fd* listener) {
  const bool ipv6 = family == HostileServer::Family::kIpv6;
  sockaddr_in four = {};
  four.sin_family = AF_INET;
  four.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  sockaddr_in6 six = {};
  six.sin6_family = AF_INET6;
  six.sin6_addr = in6addr_loopback;
  auto* const address =
      ipv6 ? reinterpret_cast<sockaddr*>(&six) : reinterpret_cast<sockaddr*>(&four);
  auto size = static_cast<socklen_t>(ipv6 ? sizeof six : sizeof four);
  *listener = Fd(::socket(ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const bool ready = ::bind(listener->get(), address, size) == 0 &&
                     ::listen(listener->get(), 100) == 0 &&
                     ::getsockname(listener->get(), address, &size) == 0;
  if (!ready) return 0;
  return ntohs(ipv6 ? six.sin6_port : four.sin_port);
}

}  // namespace

bool HostileServer::HasIpv6() {
  Fd listener;
  return ListenOnLoopback(Family::kIpv6, &listener) != 0;
}

HostileServer::HostileServer(Script script, Family family)
    : script_(std::move(script)), family_(family) {
  port_ = ListenOnLoopback(family, &listener_);
  ETALON_CHECK(port_ != 0, "no port for the test's server");
  acceptor_ = std::thread([this] { Accept(); });
}

HostileServer::HostileServer(Script script, const Certified& certified,
                             const std::string& client_ca, Family family)
    : HostileServer(std::move(script), family) {
  // OpenSSL writes to sockets that are closed. No connection comes before the constructor is done.
  std::signal(SIGPIPE, SIG_IGN);
  tls_.reset(SSL_CTX_new(TLS_server_method()));
  SSL_CTX_use_certificate(tls_.get(), CertificateOf(certified.certificate).get());
  const OpenSslPtr<EVP_PKEY, EVP_PKEY_free> key(
      PEM_read_bio_PrivateKey(Reader(certified.key).get(), nullptr, nullptr, nullptr));
  SSL_CTX_use_PrivateKey(tls_.get(), key.get());
  if (client_ca.empty()) return;
  X509_STORE_add_cert(SSL_CTX_get_cert_store(tls_.get()), CertificateOf(client_ca).get());
  SSL_CTX_set_verify(tls_.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
}

HostileServer::~HostileServer() {
  {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    for (const int fd : open_) ::shutdown(fd, SHUT_RDWR);
  }
  ::shutdown(listener_.get(), SHUT_RDWR);
  acceptor_.join();
  for (std::thread& connection : connections_) connection.join();
}

std::string HostileServer::url() const {
  return fmt::format("{}://{}", tls_ == nullptr ? "http" : "https",
                     JoinHostPort(family_ == Family::kIpv6 ? "::1" : "127.0.0.1", port_));
}

std::vector<std::string> HostileServer::requests() const {
  const std::lock_guard lock(mutex_);
  return requests_;
}

void HostileServer::Accept() {
  while (true) {
    const int fd = ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC);
    if (fd < 0) return;
    connections_.emplace_back([this, fd] { Serve(fd); });
  }
}

void HostileServer::Serve(int fd) {
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  {
    const std::lock_guard lock(mutex_);
    open_.insert(fd);
    if (ended_) ::shutdown(fd, SHUT_RDWR);
  }
  {
    Peer peer(*this, fd);
    if (tls_ != nullptr) {
      peer.ssl_.reset(SSL_new(tls_.get()));
      SSL_set_fd(peer.ssl_.get(), fd);
    }
    if (tls_ == nullptr || SSL_accept(peer.ssl_.get()) == 1) {
      script_(peer);
    } else {
      // Closed with something unread, the connection would take the reason with it.
      ::shutdown(fd, SHUT_WR);
      char ignored = 0;
      while (::recv(fd, &ignored, 1, 0) > 0) {
      }
    }
  }
  const std::lock_guard lock(mutex_);
  open_.erase(fd);
  ::close(fd);
}

}  // namespace etalon::kube
