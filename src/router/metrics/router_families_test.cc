#include "router/metrics/router_families.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <prometheus/text_serializer.h>

#include <chrono>

#include "proto/latency_histogram.h"

namespace etalon::router {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string Text(const v1::RouterInfoResponse& info) {
  return prometheus::TextSerializer().Serialize(RouterFamilies(info));
}

TEST(RouterFamilies, WithoutATopologyNothingIsSaidOfBuckets) {
  v1::RouterInfoResponse info;
  info.set_name("r");
  info.set_version("1.2.3");
  info.set_status(3);
  info.add_alerts()->set_code("NO_TOPOLOGY");
  const std::string text = Text(info);
  for (const char* line : {"etalon_build_info{collection=\"\",router=\"r\",version=\"1.2.3\"} 1\n",
                           "etalon_router_status{collection=\"\",router=\"r\"} 3\n",
                           "code=\"NO_TOPOLOGY\"} 1\n", "code=\"MISSING_MASTER\"} 0\n"})
    EXPECT_THAT(text, HasSubstr(line));
  EXPECT_THAT(text, Not(HasSubstr("etalon_router_buckets")));
}

TEST(RouterFamilies, CountsAndReplicas) {
  v1::RouterInfoResponse info;
  info.set_topology_version(1);
  info.set_available_rw(10);
  info.set_available_ro(11);
  info.set_unreachable(12);
  info.set_unknown(13);
  for (const char* function : {"get", "scan"}) {
    v1::CallCounter& calls = *info.add_calls();
    calls.set_mode("ro");
    calls.set_function(function);
    calls.set_code("OK");
    calls.set_count(4);
  }
  (*info.mutable_retries())["NON_MASTER"] = 5;
  LatencyHistogram times;
  times.Add(std::chrono::seconds(1));
  *info.mutable_call_seconds() = times.ToProto();
  v1::ShardRoute& shard = *info.add_shards();
  shard.set_name("shard-0");
  shard.add_replicas()->set_name("a");
  shard.add_replicas()->set_name("b");
  shard.mutable_replicas(1)->set_healthy(true);
  const std::string text = Text(info);
  for (const char* line :
       {",availability=\"available_rw\"} 10\n", ",availability=\"available_ro\"} 11\n",
        ",availability=\"unreachable\"} 12\n", ",availability=\"unknown\"} 13\n",
        ",mode=\"ro\",code=\"OK\"} 8\n", ",reason=\"NON_MASTER\"} 5\n",
        ",shard=\"shard-0\",replica=\"a\"} 0\n", ",shard=\"shard-0\",replica=\"b\"} 1\n",
        "etalon_router_call_duration_seconds_count{collection=\"\",router=\"\"} 1\n"})
    EXPECT_THAT(text, HasSubstr(line));
}

}  // namespace
}  // namespace etalon::router
