#pragma once

#include <functional>
#include <utility>

#include "etalon/v1/security.pb.h"
#include "rpc/methods.h"
#include "rpc/server.h"
#include "rpc/transport.h"

namespace etalon::rpc {

// The security state of a process, on its event loop.
v1::SecurityInfo DescribeSecurity(const Server& server, GrpcTransport& transport);

// etalon.v1.Security. It answers on the event loop, without the node.
class SecurityService final : public Service {
 public:
  explicit SecurityService(std::function<v1::SecurityInfo()> describe)
      : describe_(std::move(describe)) {}

  void AddTo(Methods* methods) override;

 private:
  const std::function<v1::SecurityInfo()> describe_;
};

}  // namespace etalon::rpc
