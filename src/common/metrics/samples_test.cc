#include "common/metrics/samples.h"

#include <gtest/gtest.h>
#include <prometheus/text_serializer.h>

#include <limits>
#include <set>
#include <string>

namespace etalon::metrics {
namespace {

struct Histogram {  // as v1::Histogram
  std::vector<double> bounds_;
  std::vector<std::uint64_t> counts_;
  double sum_ = 0;
  const auto& bounds() const { return bounds_; }
  const auto& counts() const { return counts_; }
  double sum() const { return sum_; }
};

TEST(Catalogue, HasEveryNameOnce) {
  std::set<std::string_view> names;
  for (const Family& family : kFamilies)
    EXPECT_TRUE(names.insert(family.name).second) << family.name;
}

TEST(Samples, ComeInTheOrderOfTheCatalogueWithAllLabels) {
  Samples out(Labels{{"shard", "s"}});
  out.Add("etalon_gc_bytes_total", 1e12);
  out.Add("etalon_disbalance_ratio", std::numeric_limits<double>::infinity());
  out.AddHistogram("etalon_transfer_freeze_seconds", Histogram{{0.001, 0.002}, {2, 0, 1}, 0.5});
  out.AddHistogram("etalon_call_duration_seconds", Histogram{});
  out.SetSubject(Labels{{"shard", "t"}});
  out.Add("etalon_alert", {"X"}, true);
  EXPECT_EQ(prometheus::TextSerializer().Serialize(out.Take()),
            R"(# HELP etalon_alert 1 while the alert is raised; one series for each known code
# TYPE etalon_alert gauge
etalon_alert{shard="t",code="X"} 1
# HELP etalon_disbalance_ratio |etalon - real| / etalon; +Inf if it should hold none and has some
# TYPE etalon_disbalance_ratio gauge
etalon_disbalance_ratio{shard="s"} +Inf
# HELP etalon_transfer_freeze_seconds Time for which a transfer blocked writes to its bucket
# TYPE etalon_transfer_freeze_seconds histogram
etalon_transfer_freeze_seconds_count{shard="s"} 3
etalon_transfer_freeze_seconds_sum{shard="s"} 0.5
etalon_transfer_freeze_seconds_bucket{shard="s",le="0.001"} 2
etalon_transfer_freeze_seconds_bucket{shard="s",le="0.002"} 2
etalon_transfer_freeze_seconds_bucket{shard="s",le="+Inf"} 3
# HELP etalon_gc_bytes_total Bytes garbage-collected from transferred or discarded buckets
# TYPE etalon_gc_bytes_total counter
etalon_gc_bytes_total{shard="s"} 1000000000000
)");
  EXPECT_TRUE(out.Take().empty());
}

}  // namespace
}  // namespace etalon::metrics
