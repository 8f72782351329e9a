#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/security.pb.h"
#include "rpc/client/security_client.h"
#include "rpc/client/storage_client.h"
#include "rpc/security_state.h"

namespace etalon::sidecar {

// Calls the sidecar's storage with the storage's own, current credentials. Threads: any.
class StorageConnection {
 public:
  // Without `security`, the connection is plaintext.
  StorageConnection(std::string address, std::shared_ptr<const rpc::SecurityState> security);

  Result<v1::InfoResponse> Info(Duration timeout);
  Result<v1::SecurityInfo> SecurityInfo(Duration timeout);

 private:
  struct Clients {
    rpc::StorageClient storage;
    rpc::SecurityClient security;
  };
  std::shared_ptr<Clients> Current();

  const std::string address_;
  const std::shared_ptr<const rpc::SecurityState> security_;
  std::mutex mutex_;
  std::uint64_t version_ = 0;
  std::shared_ptr<Clients> clients_;
};

}  // namespace etalon::sidecar
