#pragma once

#include <string>

#include "common/metrics/samples.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::sidecar {

// The labels of a storage's metrics.
struct Identity {
  std::string collection;
  std::string shard;
  std::string replica;
};

metrics::Labels LabelsOf(const Identity& identity);

// What Prometheus is told of a storage that answered `info`; null: it does not answer.
metrics::Families StorageFamilies(const v1::InfoResponse* info, const Identity& identity);

}  // namespace etalon::sidecar
