#include "common/metrics/samples.h"

#include <string>
#include <utility>

#include "common/check.h"

namespace etalon::metrics {

void Samples::AddNumber(FamilyName family, Values values, double number) {
  prometheus::ClientMetric metric;
  if (kFamilies[family.index()].type == prometheus::MetricType::Counter) {
    metric.counter.value = number;
  } else {
    metric.gauge.value = number;
  }
  Put(family, values, std::move(metric));
}

void Samples::AddHistogram(FamilyName family, std::span<const double> bounds,
                           std::span<const std::uint64_t> counts, double sum) {
  if (counts.size() != bounds.size() + 1) return;
  prometheus::ClientMetric metric;
  auto& out = metric.histogram;
  for (std::size_t i = 0; i < bounds.size(); ++i) {
    out.sample_count += counts[i];
    out.bucket.push_back({out.sample_count, bounds[i]});
  }
  out.sample_count += counts.back();
  out.sample_sum = sum;
  Put(family, {}, std::move(metric));
}

void Samples::Put(FamilyName name, Values values, prometheus::ClientMetric metric) {
  const Family& family = kFamilies[name.index()];
  ETALON_CHECK(values.size() == family.label_count(), "a metric has the labels of the catalogue");
  metric.label = subject_;
  const std::string_view* label = family.labels.data();
  for (const std::string_view value : values)
    metric.label.push_back({std::string(*label++), std::string(value)});
  prometheus::MetricFamily& out = families_[name.index()];
  if (out.metric.empty()) {
    out.name = family.name;
    out.help = family.help;
    out.type = family.type;
  }
  out.metric.push_back(std::move(metric));
}

Families Samples::Take() {
  Families all = std::exchange(families_, Families(kFamilies.size()));
  std::erase_if(all, [](const prometheus::MetricFamily& f) { return f.metric.empty(); });
  return all;
}

}  // namespace etalon::metrics
