// Translates Etalon's calls for peers, which have one flat key space.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "etalon/v1/router.pb.h"

namespace etalon::bench {

struct PeerCall {
  bool write = false;
  // Keys and values. A read has one key and no value.
  std::vector<std::pair<std::string, std::string>> records;
};

// Accepts get, put, and the transactions of puts that load data. The record "r" is stored under its
// sharding key alone. Others are named "{sharding key}record", which Redis Cluster keeps in the
// slot of the sharding key.
Result<PeerCall> ToPeerCall(const v1::ClientCall& call);

}  // namespace etalon::bench
