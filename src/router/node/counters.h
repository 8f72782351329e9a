// What a router counts about its calls, for Info and the metrics made from it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"
#include "proto/functions.h"
#include "proto/latency_histogram.h"

namespace etalon::router {

class Counters {
 public:
  void Finished(v1::Mode mode, Function function, Code code, Duration took);
  void Retried(Reason reason) { ++retries_[std::string(ReasonName(reason))]; }
  void FillIn(v1::RouterInfoResponse* info) const;

 private:
  std::map<std::tuple<v1::Mode, Function, Code>, std::uint64_t> calls_;
  std::map<std::string, std::uint64_t> retries_;
  LatencyHistogram call_seconds_;
};

}  // namespace etalon::router
