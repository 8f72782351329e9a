#include "sidecar/storage_connection.h"

#include <utility>

namespace etalon::sidecar {

StorageConnection::StorageConnection(std::string address,
                                     std::shared_ptr<const rpc::SecurityState> security)
    : address_(std::move(address)), security_(std::move(security)) {}

Result<v1::InfoResponse> StorageConnection::Info(Duration timeout) {
  return Current()->storage.Info(timeout);
}

Result<v1::SecurityInfo> StorageConnection::SecurityInfo(Duration timeout) {
  return Current()->security.Info(timeout);
}

std::shared_ptr<StorageConnection::Clients> StorageConnection::Current() {
  const std::scoped_lock lock(mutex_);
  const std::uint64_t version = security_ ? security_->version() : 0;
  if (std::exchange(version_, version) == version && clients_) return clients_;
  const security::SharedCredentials credentials =
      security_ ? rpc::DialCredentials(security_->config()) : nullptr;
  clients_ = std::shared_ptr<Clients>(
      new Clients{rpc::StorageClient(address_, {}, credentials),
                  rpc::SecurityClient(address_, security::Role::kStorage, {}, credentials)});
  return clients_;
}

}  // namespace etalon::sidecar
