// The collection as its processes show it: polled from every storage, for the live table and the
// final checks.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "etalon/v1/admin.pb.h"
#include "launcher/operator_process.h"
#include "rpc/client/router_client.h"
#include "rpc/client/storage_client.h"

namespace etalon::bench {

struct ShardView {
  std::string name;
  int replicas = 0;
  int alive = 0;
  std::optional<v1::InfoResponse> leader;
};
using Shards = std::map<std::string, ShardView>;  // by name

// Every bucket is owned, nothing is in flight, and each of `wanted` shards holds exactly its
// etalon.
bool Settled(const Shards& shards, std::size_t wanted, std::string* why);

// The table that is drawn over itself on a terminal.
std::string RenderShards(const Shards& shards);

class View {
 public:
  // Without `admin`, it follows the Secret of the user admin, if the collection has one.
  explicit View(std::string data_dir, security::SharedCredentials admin = nullptr)
      : data_dir_(std::move(data_dir)), admin_(std::move(admin)) {}

  // Asks everybody, each with a short time-out.
  void Poll();
  const Shards& shards() const { return shards_; }
  const Endpoints& endpoints() const { return endpoints_; }
  // Shards that hold buckets and have a leader.
  std::size_t serving() const;
  // A bucket that the shard serves and that is not being moved, by its number as a routing value;
  // nullopt: there is none, or the shard does not answer.
  std::optional<std::uint32_t> RestingBucket(const std::string& shard);
  // The shard that owns each bucket, by its number at the finest level of the leaders that were
  // polled; empty: none does. Fails when a shard has no leader, or two own one bucket.
  Result<std::vector<std::string>> Owners(std::uint64_t buckets);
  // Every replica of every shard at one applied index with one checksum. Nobody may write
  // meanwhile.
  Status ReplicasEqual();

 private:
  rpc::StorageClient& Client(const std::string& address);

  const std::string data_dir_;
  const security::SharedCredentials admin_;
  Endpoints endpoints_;
  security::SharedCredentials credentials_;  // Of `clients_`.
  std::map<std::string, std::unique_ptr<rpc::StorageClient>> clients_;
  Shards shards_;
};

}  // namespace etalon::bench
