// What Prometheus reads of a collection: from a sidecar beside each storage, and from the routers.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <prometheus/text_serializer.h>
#include <signal.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "common/metrics/reference.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

// These families exist only while security is on, which it is not here.
bool NeedsSecurity(std::string_view family) {
  return family.ends_with("_certificate_expiry_seconds") ||
         family.ends_with("_security_files_invalid") ||
         family.ends_with("_plaintext_calls_total") || family.ends_with("_rejected_calls_total") ||
         family.ends_with("_rejected_connections_total");
}

using ::testing::DoubleNear;
using ::testing::ElementsAre;
using ::testing::Pair;
using Values = std::map<std::string, double>;

TEST(Prometheus, FindsNoFaultInNamesAndHelp) {
  TempDir dir;
  std::ofstream(dir.path() + "/all")
      << prometheus::TextSerializer().Serialize(metrics::OneOfEach());
  const Collection::Output said = RunShell("promtool check metrics <" + dir.path() + "/all 2>&1");
  EXPECT_EQ(said.code, 0) << "promtool comes with Debian's package prometheus";
  EXPECT_EQ(said.text, "");
}

class PrometheusTest : public ::testing::Test {
 protected:
  PrometheusTest() {
    // The local platform gives routers no address for their metrics.
    const std::string router = dir_.path() + "/etalon-router";
    std::ofstream(router) << "#!/bin/sh\nexec " ETALON_BIN_DIR
                             "/etalon-router \"$@\" --metrics-listen 127.0.0.1:0\n";
    ::chmod(router.c_str(), 0755);
    std::filesystem::create_symlink(std::string(ETALON_BIN_DIR) + "/etalon-storage",
                                    dir_.path() + "/etalon-storage");
    collection_.SetBinDir(dir_.path());
  }
  ~PrometheusTest() override {
    for (const controller::ProcessId& process : started_) controller::SendSignal(process, SIGKILL);
    for (const controller::ProcessId& process : started_)
      collection_.Await("it is gone", [&] { return controller::Reap(process).has_value(); });
    if (HasFailure()) std::fprintf(stderr, "---- prometheus\n%s", Log("prometheus").c_str());
  }

  std::string Log(const std::string& name) const { return ReadText(dir_.path() + "/" + name); }

  // Returns the address that its log tells behind `mark`.
  std::string Start(const std::string& name, std::vector<std::string> command,
                    const std::string& mark) {
    const auto spawned = controller::Spawn({.command = std::move(command),
                                            .log_path = dir_.path() + "/" + name,
                                            .die_with_parent = true});
    if (!spawned.ok()) {
      ADD_FAILURE() << spawned.status().ToString();
      return "";
    }
    started_.push_back(*spawned);
    std::string address;
    collection_.Await(name + " listens", [&] {
      const std::string log = Log(name);
      const std::size_t at = log.find(mark);
      if (at == log.npos || log.find('\n', at) == log.npos) return false;
      address = log.substr(at + mark.size(),
                           log.find_first_of("\"\n", at + mark.size()) - at - mark.size());
      return true;
    });
    return address;
  }

  void StartPrometheus() {
    std::string sidecars;
    for (const Process& storage : collection_.storages()) {
      sidecars += Start("sidecar-" + storage.name,
                        {std::string(ETALON_BIN_DIR) + "/etalon-sidecar", "--storage",
                         storage.address, "--listen", "127.0.0.1:0", "--scrape-timeout", "0.5"},
                        "\"listen\":\"") +
                  ", ";
    }
    std::string routers;
    for (std::size_t i = 0; i < collection_.routers().size(); ++i) {
      const auto info = collection_.router(i).Info(kCallDeadline);
      ASSERT_TRUE(info.ok()) << info.status().ToString();
      routers += info->metrics_address() + ", ";
    }
    std::ofstream(dir_.path() + "/config.yml") << fmt::format(
        "global: {{scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}}\n"
        "rule_files: [rules.yml]\n"
        "scrape_configs:\n"
        "- {{job_name: sidecars, static_configs: [{{targets: [{}]}}]}}\n"
        "- {{job_name: routers, static_configs: [{{targets: [{}]}}]}}\n",
        sidecars, routers);
    std::ofstream(dir_.path() + "/rules.yml")
        << "groups:\n"
           "- name: etalon\n"
           "  rules:\n"
           "  - {alert: Silent, expr: 'etalon_alert{code=\"UNREACHABLE_REPLICA\"} == 1'}\n";
    server_ =
        "http://" +
        Start("prometheus",
              {"/usr/bin/prometheus", "--config.file=" + dir_.path() + "/config.yml",
               "--storage.tsdb.path=" + dir_.path() + "/tsdb", "--web.listen-address=127.0.0.1:0"},
              "\"Listening on\" address=");
  }

  // What PromQL gives now, by the value of `label`.
  Values Query(const std::string& label, const std::string& expression) const {
    const Collection::Output said =
        RunShell("promtool query instant --format=json " + server_ + " '" + expression + "' 2>&1");
    Values out;
    const auto samples = nlohmann::json::parse(said.text, nullptr, false);
    if (!samples.is_array()) return {{said.text, 0}};
    for (const auto& sample : samples) {
      out[sample["metric"].value(label, "")] = std::stod(sample["value"][1].get<std::string>());
    }
    return out;
  }
  template <class Matcher>
  void AwaitValues(const std::string& label, const std::string& expression, const Matcher& wanted) {
    Values last;
    const bool met = collection_.Await(expression, [&] {
      last = Query(label, expression);
      return ::testing::Matches(wanted)(last);
    });
    if (!met) {
      EXPECT_THAT(last, wanted);
    }
  }

  TempDir dir_;
  Collection collection_{Settings{.shards = 2, .routers = 1, .buckets = 32, .rebalance = true}};
  std::vector<controller::ProcessId> started_;
  std::string server_;
};

TEST_F(PrometheusTest, ReadsBucketsDisbalanceAndAlerts) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ASSERT_NO_FATAL_FAILURE(StartPrometheus());
  const char* buckets =
      "sum by (shard) (etalon_buckets{status=\"active\"} and on (collection, replica) "
      "etalon_leader == 1)";
  AwaitValues("shard", buckets, ElementsAre(Pair("shard-0", 16), Pair("shard-1", 16)));

  // A disbalance below the threshold stays; then it is evened out. The etalons are 13 and 19.
  const auto ask = [&](double threshold) {
    collection_.Change([&](Settings* s) {
      s->threshold_percent = threshold;
      s->more = "  shards: [{name: shard-1, weight: 150}]\n";
    });
  };
  const char* disbalance = "max by (shard) (etalon_disbalance_ratio)";
  ask(100);
  AwaitValues("shard", disbalance,
              ElementsAre(Pair("shard-0", DoubleNear(3.0 / 13, 1e-9)),
                          Pair("shard-1", DoubleNear(3.0 / 19, 1e-9))));
  ask(1);
  AwaitValues("shard", disbalance, ElementsAre(Pair("shard-0", 0), Pair("shard-1", 0)));
  AwaitValues("shard", buckets, ElementsAre(Pair("shard-0", 13), Pair("shard-1", 19)));

  // A storage that does not answer: its leader raises an alert, its sidecar says that it is away
  // and keeps nothing else.
  const Process silent = collection_.Followers("shard-0").front();
  const std::string series =
      "count by (replica) ({__name__=~\"etalon_.+\", job=\"sidecars\", replica=\"" + silent.name +
      "\"})";
  const char* firing = "count by (shard) (ALERTS{alertname=\"Silent\", alertstate=\"firing\"})";
  AwaitValues("shard", firing, Values());
  collection_.Signal(silent, SIGSTOP);
  AwaitValues("shard", firing, ElementsAre(Pair("shard-0", 1)));
  AwaitValues("replica", "etalon_up == 0", ElementsAre(Pair(silent.name, 0)));
  AwaitValues("replica", series, ElementsAre(Pair(silent.name, 1)));
  collection_.Signal(silent, SIGCONT);
  AwaitValues("shard", firing, Values());
  AwaitValues("replica", "etalon_up == 0", Values());

  // What a sidecar may take on each node, after a scrape a second.
  const auto worst = Query("job", "max by (job) (process_resident_memory_bytes{job=\"sidecars\"})");
  EXPECT_THAT(worst, ElementsAre(Pair("sidecars", ::testing::Lt(25e6))));

  // Everything that is promised is there, but what was never counted.
  v1::ClientCall write = WriteCall("put", "c", "accounts", "k", "v");
  SetRequest(&write, 1, 1);
  const auto put = collection_.router().Call(write, kCallDeadline);
  ASSERT_TRUE(put.ok()) << put.status().ToString();
  AwaitValues("code", "sum by (code) (etalon_router_calls_total{mode=\"rw\"})",
              ElementsAre(Pair("OK", 1)));
  AwaitValues("code", "sum by (code) (etalon_calls_total{function=\"put\"})",
              ElementsAre(Pair("OK", 1)));
  AwaitValues("shard", "group by (shard) (etalon_busiest_bucket_number)",
              ElementsAre(Pair("shard-0", 1), Pair("shard-1", 1)));
  const Values names = Query("__name__", "count by (__name__) ({__name__=~\".+\"})");
  for (const metrics::Family& family : metrics::kFamilies) {
    if (family.subject == metrics::Subject::kOperator ||
        family.subject == metrics::Subject::kCollection ||
        family.name == "etalon_router_retries_total" || NeedsSecurity(family.name))
      continue;
    const bool histogram = family.type == prometheus::MetricType::Histogram;
    EXPECT_TRUE(names.contains(std::string(family.name) + (histogram ? "_bucket" : "")))
        << family.name;
  }
}

}  // namespace
}  // namespace etalon::e2e
