// The collection that a command is about: found through the operator's endpoints.json, asked
// through gRPC.
#pragma once

#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "ctl/bucket.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/router.pb.h"
#include "rpc/client/router_client.h"
#include "rpc/client/storage_client.h"

namespace etalon::ctl {

struct Replica {
  std::string name;
  std::string shard;
  std::string address;
  std::optional<v1::InfoResponse> info;  // nullopt: does not answer
};

struct Router {
  std::string name;
  std::string address;
  std::optional<v1::RouterInfoResponse> info;
};

// What the operator wrote last into DATA/status.json; an empty object when there is none.
nlohmann::json OperatorStatus(const std::string& data_dir);

class Target {
 public:
  // NOT_FOUND when DIR has no endpoints.json; the sentence says why, or how to start a collection.
  static Result<Target> Open(const std::string& data_dir, Duration timeout);

  // Finds the storages through the routers at `addresses` (HOST:PORT). Has no data directory.
  static Result<Target> OpenRouters(const std::vector<std::string>& addresses, Duration timeout);

  // Asks every process, at the same time.
  void Observe();
  // Asks only the routers, because a client may be unable to reach the storages. UNAVAILABLE if the
  // collection has none.
  Status Connect();
  // INVALID_ARGUMENT if there is no data directory, which `command` needs.
  Status RequireDataDir(const std::string& command) const;

  const std::string& data_dir() const { return data_dir_; }
  // Every call names it, so that none reaches another collection or a copy of this one.
  const Addressee& addressee() const { return addressee_; }
  const std::vector<Replica>& replicas() const { return replicas_; }
  const std::vector<Router>& routers() const { return routers_; }
  std::vector<std::string> Shards() const;
  // The leader of a shard as observed; UNAVAILABLE/MISSING_MASTER.
  Result<const Replica*> Leader(const std::string& shard) const;
  Result<const Replica*> Find(const std::string& replica) const;
  // UID of a shard; NOT_FOUND with the names there are.
  Result<std::uint64_t> Uid(const std::string& shard) const;
  std::string NameOf(std::uint64_t uid) const;  // the UID in hex if unknown

  // Of all shards as observed.
  Levels levels() const;
  Result<BucketId> Bucket(const std::string& text) const;  // as ParseBucket
  // How many buckets of the highest level one of this shard's is: counts of shards compare at one
  // level only.
  std::uint64_t Parts(const v1::InfoResponse& info) const;

  rpc::StorageClient& storage(const Replica& replica);
  rpc::RouterClient& router();  // after Connect: the first one that responds, else the first
  std::vector<std::string> router_addresses() const;
  Duration timeout() const { return timeout_; }

 private:
  void ObserveRouters();

  std::string data_dir_;
  Addressee addressee_;
  Duration timeout_{};
  std::vector<Replica> replicas_;
  std::vector<Router> routers_;
  std::map<std::string, std::unique_ptr<rpc::StorageClient>> storages_;
  std::unique_ptr<rpc::RouterClient> router_;
};

}  // namespace etalon::ctl
