#include "bench/load/fill_cache.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

namespace etalon::bench {
namespace {

TEST(FillCacheKey, IgnoresPaceAndLoad) {
  SystemSpec spec;
  spec.pace = "Full";
  spec.transfer_bytes_per_second = 1;
  const ReshardOptions load{.to = 4, .writers = 1, .get_percent = 50, .steady_percent = 33};
  EXPECT_EQ(FillCacheKey("/new/./bin/", spec, load), FillCacheKey("/new/bin", {}, {}));
}

TEST(FillCacheKey, SeparatesProgramsLayoutsAndRecords) {
  std::vector<SystemSpec> specs(6);
  specs[1].shards = 2;
  specs[2].replicas = 3;
  specs[3].routers = 2;
  specs[4].buckets = 10;
  specs[5].secure = true;
  const std::vector<ReshardOptions> shapes = {{.bucket_bytes = 1000},
                                              {.record_bytes = 100},
                                              {.records_per_key = 2},
                                              {.random_order = true}};
  std::set<std::string> keys = {FillCacheKey("/old/bin", {}, {})};
  for (const SystemSpec& spec : specs) keys.insert(FillCacheKey("/new/bin", spec, {}));
  for (const ReshardOptions& shape : shapes) keys.insert(FillCacheKey("/new/bin", {}, shape));
  EXPECT_EQ(keys.size(), 1 + specs.size() + shapes.size());
}

}  // namespace
}  // namespace etalon::bench
