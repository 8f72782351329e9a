// News that Node::Settle hands out; collected so that no part is called while it calls.
#pragma once

#include <vector>

#include "common/ids.h"
#include "env/transport.h"

namespace etalon::router {

struct BucketNews {
  BucketId bucket;
  bool writable;
};

struct PendingNews {
  std::vector<BucketNews> buckets;
  std::vector<NodeName> down;
  std::vector<ShardUid> replicas;  // These shards have a new leader or a recovered replica.
  bool topology = false;
};

}  // namespace etalon::router
