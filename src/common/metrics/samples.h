#pragma once

#include <prometheus/metric_family.h>

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/metrics/catalogue.h"

namespace etalon::metrics {

using Families = std::vector<prometheus::MetricFamily>;
using Labels = std::vector<prometheus::ClientMetric::Label>;

// Collects what one scrape is answered with. Threads: one.
class Samples {
 public:
  using Values = std::initializer_list<std::string_view>;  // of the family's own labels, in order

  // `subject`: labels that stand before a family's own, from now on.
  explicit Samples(Labels subject = {}) : subject_(std::move(subject)) {}
  void SetSubject(Labels subject) { subject_ = std::move(subject); }

  template <class Number>
  requires std::is_arithmetic_v<Number>
  void Add(FamilyName family, Values values, Number number) {
    AddNumber(family, values, static_cast<double>(number));
  }
  template <class Number>
  requires std::is_arithmetic_v<Number>
  void Add(FamilyName family, Number number) { AddNumber(family, {}, static_cast<double>(number)); }
  // A v1::Histogram; nothing when it is empty, as from a process that measures nothing yet.
  template <class Histogram>
  void AddHistogram(FamilyName family, const Histogram& h) {
    const auto size = [](const auto& list) { return static_cast<std::size_t>(list.size()); };
    AddHistogram(family, {h.bounds().data(), size(h.bounds())},
                 {h.counts().data(), size(h.counts())}, h.sum());
  }

  // Those that have a sample, in the order of the catalogue.
  Families Take();

 private:
  void AddNumber(FamilyName family, Values values, double number);
  // The last count, beyond all bounds, has no bound.
  void AddHistogram(FamilyName family, std::span<const double> bounds,
                    std::span<const std::uint64_t> counts, double sum);
  void Put(FamilyName family, Values values, prometheus::ClientMetric metric);

  Labels subject_;
  Families families_ = Families(kFamilies.size());
};

}  // namespace etalon::metrics
