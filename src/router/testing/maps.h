// Map calls of tests.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "etalon/v1/router.pb.h"

namespace etalon::router::testing {

inline v1::ClientRequest Map(std::vector<std::uint32_t> buckets = {}, bool write = false) {
  v1::ClientRequest request;
  v1::MapCallRequest& map = *request.mutable_map_call();
  map.set_function("count");
  map.set_write(write);
  for (std::uint32_t b : buckets) map.add_buckets(b);
  return request;
}

inline std::multiset<std::uint32_t> Buckets(const v1::MapCallResponse& response) {
  std::multiset<std::uint32_t> out;
  for (const v1::MapResult& r : response.results()) out.insert(r.bucket());
  return out;
}

}  // namespace etalon::router::testing
