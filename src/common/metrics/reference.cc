#include "common/metrics/reference.h"

#include <string_view>

#include "common/metrics/catalogue.h"

namespace etalon::metrics {

namespace {

struct Section {
  Subject subject;
  std::string_view title;
  std::string_view text;
};

constexpr Section kSections[] = {
    {Subject::kStorage, "Storages",
     "Exported by the sidecar of each storage, with the labels `collection`, `shard`, `replica`. "
     "Every replica of a shard reports\n"
     "the shard's buckets, so sum over the leaders only:\n"
     "\n"
     "    sum by (shard) (etalon_buckets{status=\"active\"} and on (collection, replica) "
     "etalon_leader == 1)\n"
     "\n"
     "Bucket statuses: active, pinned, sending, sent, receiving, garbage, quarantined; a shard "
     "owns the first three.\n"
     "Only leaders report the etalon and the disbalance, and only while they are "
     "[known](../operate/monitoring.md#balance).\n"
     "Alerts and their codes: [alerts](alerts.md). A storage that is not initialized reports only "
     "its status, alerts and log metrics."},
    {Subject::kRouter, "Routers",
     "Exported by each router started with `--metrics-listen`, with the labels `collection`, "
     "`router`. Availabilities:\n"
     "available_rw, available_ro, unreachable, unknown."},
    {Subject::kCollection, "Collections",
     "Exported by the operator, with the labels `namespace`, `collection`. The scrape must "
     "preserve them (`honorLabels: true`). Conditions\n"
     "are those of the ShardedCollection's status."},
    {Subject::kOperator, "Operator", "Exported by the operator about itself."},
    {Subject::kVersion, "Versions",
     "Exported by sidecars (the storage's version), routers and the operator, with the labels of "
     "each."},
    {Subject::kProgram, "Processes",
     "Exported by sidecars, routers and the operator, each for its own process."},
};

std::string_view TypeName(prometheus::MetricType type) {
  switch (type) {
    case prometheus::MetricType::Counter:
      return "counter";
    case prometheus::MetricType::Gauge:
      return "gauge";
    case prometheus::MetricType::Histogram:
      return "histogram";
    case prometheus::MetricType::Summary:
    case prometheus::MetricType::Untyped:
      break;
  }
  return "untyped";
}

// In a table a bar would end the cell.
std::string Cell(std::string_view text) {
  std::string out;
  for (const char c : text) out += c == '|' ? std::string("\\|") : std::string(1, c);
  return out;
}

std::string Row(const Family& family) {
  std::string labels;
  for (std::size_t i = 0; i < family.label_count(); ++i)
    labels += (i == 0 ? "" : ", ") + std::string(family.labels[i]);
  return "| `" + std::string(family.name) + "` | " + std::string(TypeName(family.type)) + " | " +
         labels + " | " + Cell(family.help) + " |\n";
}

}  // namespace

std::string ReferencePage() {
  std::string out =
      "# Metrics\n"
      "\n"
      "Generated from `src/common/metrics/catalogue.h` by `metrics_reference`; a test checks that "
      "it "
      "is current. Units are seconds, bytes and\n"
      "ratios. No metric has per-bucket series.\n";
  for (const Section& section : kSections) {
    out += "\n## " + std::string(section.title) + "\n\n" + std::string(section.text) +
           "\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n";
    for (const Family& family : kFamilies) {
      if (family.subject == section.subject) out += Row(family);
    }
  }
  return out;
}

}  // namespace etalon::metrics
