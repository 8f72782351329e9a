// Measures how fast a new replica catches up, and the plain file copy that it is compared with.
// All functions take a collection of one shard that started with one replica.
#pragma once

#include <string>

#include "bench/load/collection.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::bench {

// Drops the clean pages of all files below `dir` from the page cache.
void EvictFiles(const std::string& dir);

// Returns the bytes per second of `cp` and `sync` on the replica's files. They are evicted from the
// page cache before and after, and the copy is deleted.
Result<double> MeasureCopyRate(const Collection& collection);

struct CatchUp {
  double seconds = 0;
  int snapshots = 0;  // How many the replica installed.
};

// Asks for three replicas and returns when the first new one is a voter that has caught up.
Result<CatchUp> AddReplica(Collection& collection, Duration limit);

// Returns to one replica and deletes the data of the others.
Status RemoveNewReplicas(Collection& collection, Duration limit);

}  // namespace etalon::bench
