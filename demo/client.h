// The calls of the show, by the sharding key that they are about.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "rpc/client/router_pool.h"

namespace etalon::show {

class Client {
 public:
  using Done = rpc::RouterPool::Done;

  Client(const std::vector<std::string>& routers, const std::string& collection, Duration deadline);

  // `done` runs once, on another thread, at the deadline at the latest.
  // With `max_staleness_millis`, the nearest replica that is at most that far behind may respond;
  // with 0, only the leader.
  void Get(const std::string& source, const std::string& space, const std::string& key,
           std::uint32_t max_staleness_millis, Done done);
  void Txn(const std::string& source, const v1::TxnArgs& txn, Done done);
  // Writes a record that belongs to a bucket itself, to no sharding key.
  void PutInBucket(std::uint32_t bucket, const std::string& space, const std::string& key,
                   const std::string& value, Done done);

  // How many calls were sent again, and for what.
  std::string Resent() const { return pool_.Resent(); }

 private:
  rpc::RouterPool pool_;
};

}  // namespace etalon::show
