// The non-blocking listening sockets of one address.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/status.h"
#include "env/posix/fd.h"
#include "rpc/listen_address.h"

namespace etalon::rpc {

// Not thread-safe. Both factories return UNAVAILABLE, with the system's error message, if nothing
// can be bound.
class ListenSockets {
 public:
  // Binds as gRPC does: every address of a host name that can be bound, or a Unix socket. The
  // latter replaces a socket file at its path, but no other kind of file.
  static Result<std::unique_ptr<ListenSockets>> Bind(const ListenAddress& address);
  // Binds one socket per host, and skips the hosts that fail. All get the same port, also for 0.
  static Result<std::unique_ptr<ListenSockets>> BindHosts(const std::vector<std::string>& hosts,
                                                          std::uint16_t port);

  ListenSockets(const ListenSockets&) = delete;
  ListenSockets& operator=(const ListenSockets&) = delete;
  ~ListenSockets() { Close(); }

  const std::vector<Fd>& descriptors() const { return descriptors_; }
  // As in gRPC, the port of a Unix socket is 1.
  int port() const { return port_; }

  // Also removes the socket file, unless another server has replaced it.
  void Close();

 private:
  ListenSockets() = default;

  static Result<std::unique_ptr<ListenSockets>> BindUnix(const ListenAddress& address);

  std::vector<Fd> descriptors_;
  int port_ = 1;
  std::string path_;
  std::uint64_t inode_ = 0;  // Of the socket file, or 0 if there is none.
};

}  // namespace etalon::rpc
