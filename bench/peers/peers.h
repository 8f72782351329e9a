// Peers that do the same work: started for a measurement, on loopback alone, with every write
// synced before it is answered.
//
// NOT_FOUND when a peer is not installed: it is left out then.
#pragma once

#include <memory>

#include "bench/load/system.h"
#include "common/status.h"

namespace etalon::bench {

inline constexpr int kMostShards = 16;  // as many ports a peer has

// VShard on Debian's tarantool; VSHARD_SRC names a checkout of it. `workers`: buckets that a
// storage sends at a time (rebalancer_max_sending).
Result<std::unique_ptr<System>> StartVshard(const SystemSpec& spec, int workers);

// Redis Cluster of Debian's redis-server. It has no router: calls go straight to the nodes.
Result<std::unique_ptr<System>> StartRedis(const SystemSpec& spec);

// The same with Valkey 9.1 or later, which reshards by atomic slot migration.
Result<std::unique_ptr<System>> StartValkey(const SystemSpec& spec);

// One Kvrocks server, which keeps its data in RocksDB. It does not reshard.
Result<std::unique_ptr<System>> StartKvrocks(const SystemSpec& spec);

// An etcd cluster of `spec.replicas` members. Calls go to its leader. It does not reshard.
Result<std::unique_ptr<System>> StartEtcd(const SystemSpec& spec);

}  // namespace etalon::bench
