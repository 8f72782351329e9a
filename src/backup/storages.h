// The storages of one collection, as a backup or a restore reaches them.
#pragma once

#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

// Each method is one call of the Admin service, without retries. Threads: any.
class Storages {
 public:
  virtual ~Storages() = default;

  // Returns some replicas, from which the topology and so all others are learned. Their names may
  // be empty if only addresses are known.
  virtual std::vector<v1::ReplicaInfo> Seeds() = 0;

  virtual Result<v1::InfoResponse> Info(const v1::ReplicaInfo& replica,
                                        const v1::InfoRequest& request, Duration timeout) = 0;
  virtual Result<v1::BucketsInfoResponse> BucketsInfo(const v1::ReplicaInfo& replica,
                                                      const v1::BucketsInfoRequest& request,
                                                      Duration timeout) = 0;
  virtual Result<v1::FunctionSet> Functions(const v1::ReplicaInfo& replica, Duration timeout) = 0;
  virtual Result<v1::ReadIndexResponse> ReadIndex(const v1::ReplicaInfo& replica,
                                                  const v1::ReadIndexRequest& request,
                                                  Duration timeout) = 0;
  virtual Result<v1::ReadBucketResponse> ReadBucket(const v1::ReplicaInfo& replica,
                                                    const v1::ReadBucketRequest& request,
                                                    Duration timeout) = 0;
  virtual Result<v1::JournalResponse> ReadJournal(const v1::ReplicaInfo& replica,
                                                  const v1::JournalRequest& request,
                                                  Duration timeout) = 0;
  virtual Result<v1::RestoreState> Restore(const v1::ReplicaInfo& replica,
                                           const v1::RestoreRequest& request, Duration timeout) = 0;
  virtual Result<v1::SalvageResponse> Salvage(const v1::ReplicaInfo& replica,
                                              const v1::SalvageRequest& request,
                                              Duration timeout) = 0;
};

}  // namespace etalon::backup
