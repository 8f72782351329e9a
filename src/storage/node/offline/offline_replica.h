// The node of `etalon-storage --salvage`. It serves Admin.Info and Admin.Salvage from the directory
// of a stopped replica, and sends nothing else. It submits no job to the disk. Core executor only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/store/store.h"
#include "env/env.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/log.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/options.h"
#include "storage/node/offline/stored_log.h"
#include "storage/node/salvage/salvage_source.h"

namespace etalon::storage {

class OfflineReplica {
 public:
  // `stores` must not change the directory. The identity and the topology in `options` are used
  // where the stored ones cannot be read.
  OfflineReplica(Env env, NodeOptions options, store::StoreFactory& stores);

  // Reads the disk synchronously. It fails only if no record can be served.
  Status Start();
  void OnMessage(const NodeName& from, std::string_view bytes);

  const Identity& identity() const { return identity_; }
  v1::InfoResponse Info() const;

 private:
  Status LoadIdentity();
  Result<std::string> FindGeneration();
  Status OpenGeneration(const std::string& name);
  void Salvage(v1::SalvageRequest request, SalvageSource::Done done);
  Result<v1::SalvageResponse> ReadLog(const v1::SalvageRequest& request);
  Status ExtendLog(const v1::SalvageRequest& request);

  Env env_;
  const NodeOptions options_;
  store::StoreFactory& stores_;
  Identity identity_;
  std::unique_ptr<store::Store> store_;
  v1::StateHeader header_;
  Status header_damage_;
  v1::Topology topology_;
  std::optional<StoredLog> log_;
  // The entries that another replica has asked for. They may lie beyond damage, or before the
  // store.
  std::optional<StoredLog> requested_log_;
  std::optional<SalvageSource> source_;
};

}  // namespace etalon::storage
