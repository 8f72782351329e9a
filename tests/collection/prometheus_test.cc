// What Prometheus reads of a collection: from a sidecar beside each storage, and from the routers.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <prometheus/text_serializer.h>
#include <signal.h>
#include <sys/stat.h>

#include <cmath>
#include <filesystem>
#include <fstream>
#include <functional>
#include <limits>
#include <nlohmann/json.hpp>

#include "common/metrics/samples.h"
#include "tests/collection/bulk_records.h"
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

// One sample of every metric there is, for tools that check names and help.
metrics::Families OneOfEach() {
  metrics::Families out;
  for (const metrics::Family& family : metrics::kFamilies) {
    prometheus::ClientMetric metric;
    for (std::size_t i = 0; i < family.label_count(); ++i)
      metric.label.push_back({std::string(family.labels[i]), "x"});
    if (family.type == prometheus::MetricType::Histogram) metric.histogram.bucket.push_back({0, 1});
    out.push_back({std::string(family.name), std::string(family.help), family.type, {metric}});
  }
  return out;
}

TEST(Prometheus, FindsNoFaultInNamesAndHelp) {
  TempDir dir;
  std::ofstream(dir.path() + "/all") << prometheus::TextSerializer().Serialize(OneOfEach());
  const Collection::Output said = RunShell("promtool check metrics <" + dir.path() + "/all 2>&1");
  EXPECT_EQ(said.code, 0) << "promtool comes with Debian's package prometheus";
  EXPECT_EQ(said.text, "");
}

Settings WithMetrics(Settings settings) {
  settings.operator_flags = {"--metrics-listen", "127.0.0.1:0"};
  return settings;
}

// The rest of the log line after `mark`, up to a quote. Empty until the line is complete.
std::string AddressIn(const std::string& log, const std::string& mark) {
  const std::size_t at = log.find(mark);
  if (at == log.npos || log.find('\n', at) == log.npos) return "";
  const std::size_t begin = at + mark.size();
  return log.substr(begin, log.find_first_of("\"\n", begin) - begin);
}

// The metrics of the journal exist only with the feed, and a lag only with a consumer.
constexpr char kFeed[] = "  changes: {consumers: [index]}\n";

class PrometheusTest : public ::testing::Test {
 protected:
  explicit PrometheusTest(Settings settings = {.shards = 2,
                                               .routers = 1,
                                               .buckets = 32,
                                               .rebalance = true,
                                               .more = kFeed})
      : collection_(WithMetrics(std::move(settings))) {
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
    collection_.Await(name + " listens",
                      [&] { return !(address = AddressIn(Log(name), mark)).empty(); });
    return address;
  }

  // Starts a sidecar for each storage that has none, and lets Prometheus discover it.
  void StartSidecars() {
    const std::size_t before = sidecars_.size();
    for (const Process& storage : collection_.storages()) {
      if (storage.address.empty() || sidecars_.contains(storage.name)) continue;
      sidecars_[storage.name] =
          Start("sidecar-" + storage.name,
                {std::string(ETALON_BIN_DIR) + "/etalon-sidecar", "--storage", storage.address,
                 "--listen", "127.0.0.1:0", "--scrape-timeout", "0.5"},
                "\"listen\":\"");
    }
    if (sidecars_.size() == before) return;
    std::string targets;
    for (const auto& [name, address] : sidecars_) targets += "'" + address + "', ";
    std::ofstream(dir_.path() + "/new") << "[{targets: [" << targets << "]}]\n";
    std::filesystem::rename(dir_.path() + "/new", dir_.path() + "/sidecars.yml");
  }

  void StartPrometheus(const std::string& rules) {
    StartSidecars();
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
        "- {{job_name: sidecars, file_sd_configs: [{{files: [sidecars.yml]}}]}}\n"
        "- {{job_name: operator, static_configs: [{{targets: [{}]}}]}}\n"
        "- {{job_name: routers, static_configs: [{{targets: [{}]}}]}}\n",
        AddressIn(collection_.OperatorLog(), "\"listen\":\""), routers);
    std::ofstream(dir_.path() + "/rules.yml") << rules;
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
  Collection collection_;
  std::map<std::string, std::string> sidecars_;  // Their addresses, by storage.
  std::vector<controller::ProcessId> started_;
  std::string server_;
};

TEST_F(PrometheusTest, ReadsBucketsDisbalanceAndAlerts) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ASSERT_NO_FATAL_FAILURE(StartPrometheus(
      "groups:\n"
      "- name: etalon\n"
      "  rules:\n"
      "  - {alert: Silent, expr: 'etalon_alert{code=\"UNREACHABLE_REPLICA\"} == 1'}\n"));
  const char* buckets =
      "sum by (shard) (etalon_buckets{status=\"active\"} and on (collection, replica) "
      "etalon_leader == 1)";
  AwaitValues("shard", buckets, ElementsAre(Pair("shard-0", 16), Pair("shard-1", 16)));

  // A disbalance below the threshold stays; then it is evened out. The etalons are 13 and 19.
  const auto ask = [&](double threshold) {
    collection_.Change([&](Settings* s) {
      s->threshold_percent = threshold;
      s->more = std::string(kFeed) + "  shards: [{name: shard-1, weight: 150}]\n";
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
    // It exists only during a move, where ReshardingMetricsTest checks it.
    if (family.name == "etalon_transfer_limit") continue;
    const bool histogram = family.type == prometheus::MetricType::Histogram;
    EXPECT_TRUE(names.contains(std::string(family.name) + (histogram ? "_bucket" : "")))
        << family.name;
  }
}

// The manual's formula, as a ratio.
double DisbalanceOf(double owned, double etalon) {
  if (etalon == 0) return owned == 0 ? 0 : std::numeric_limits<double>::infinity();
  return std::abs(etalon - owned) / etalon;
}

// Whether a shard's row in JSON has this etalon, and the disbalance that follows for its buckets.
bool ShowsFormula(const nlohmann::json& row, double etalon) {
  const nlohmann::json percent = row.value("disbalancePercent", nlohmann::json());
  if (row.value("etalon", nlohmann::json()) != etalon) return false;
  // The status has no count for a new shard without a leader.
  const double wanted = DisbalanceOf(row.value("buckets", 0.0), etalon) * 100;
  if (std::isinf(wanted)) return percent == "inf";
  return percent.is_number() && std::abs(percent.get<double>() - wanted) < 1e-6;
}

// 120 buckets, the shipped rules, and routers that keep their addresses.
class ReshardingMetricsTest : public PrometheusTest {
 protected:
  ReshardingMetricsTest()
      : PrometheusTest({.shards = 2,
                        .replicas = 1,
                        .routers = 1,
                        .buckets = 120,
                        .rebalance = true,
                        .live_routers = true}) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(collection_.Start());
    // Only the durations of EtalonReshardingStuck differ, so that it fires after 4 s.
    std::string rules = ReadText(ETALON_RULES);
    std::size_t at = rules.find("alert: EtalonReshardingStuck");
    for (const auto& [slow, fast] : {std::pair<std::string, std::string>("> 900", "> 3"),
                                     {"[15m:1m] offset 2m", "[3s:1s] offset 1s"},
                                     {"for: 5m", "for: 1s"}}) {
      at = rules.find(slow, at);
      ASSERT_NE(at, rules.npos) << slow;
      if (hastens_alert_) rules.replace(at, slow.size(), fast);
    }
    ASSERT_NO_FATAL_FAILURE(StartPrometheus(rules));
    BulkRecords records(collection_);
    for (int i = 0; i < 240; ++i) ASSERT_NO_FATAL_FAILURE(records.Put(std::to_string(i)));
  }

  nlohmann::json CtlJson(const std::string& command) const {
    return nlohmann::json::parse(collection_.Ctl({"-o", "json", command}).text, nullptr, false);
  }
  nlohmann::json StatusFile() const {
    return nlohmann::json::parse(ReadText(collection_.dir() + "/status.json"));
  }

  // Waits until every view shows the formula.
  void AwaitFormula(const std::vector<double>& etalons) {
    const auto await = [&](const std::string& view, const std::function<nlohmann::json()>& read) {
      nlohmann::json rows;
      const bool shown = collection_.Await("the formula in " + view, [&] {
        StartSidecars();
        rows = read();
        bool right = rows.is_array() && rows.size() == etalons.size();
        for (std::size_t i = 0; right && i < rows.size(); ++i) {
          // The rebalancer lists the shards in another order.
          const std::string name = rows[i].value("shard", rows[i].value("name", ""));
          right = ShowsFormula(rows[i], etalons.at(name.back() - '0'));
        }
        return right;
      });
      EXPECT_TRUE(shown) << rows;
    };
    await("status.json", [&] { return StatusFile()["shards"]; });
    await("etalonctl shards", [&] { return CtlJson("shards"); });
    await("etalonctl rebalancer", [&] {
      const nlohmann::json state = CtlJson("rebalancer");
      return state.is_object() ? state["shards"] : state;
    });
    await("Prometheus", [&] {
      Values owned =
          Query("shard", R"(sum by (shard) (etalon_buckets{status=~"active|pinned|sending"}))");
      Values etalon = Query("shard", "etalon_buckets_etalon");
      nlohmann::json rows = nlohmann::json::array();
      for (const auto& [shard, ratio] : Query("shard", "etalon_disbalance_ratio")) {
        rows.push_back({{"shard", shard}, {"buckets", owned[shard]}, {"etalon", etalon[shard]}});
        rows.back()["disbalancePercent"] = ratio * 100;
        if (std::isinf(ratio)) rows.back()["disbalancePercent"] = "inf";
      }
      return rows;
    });
  }

  // Lifts the rate limit, and compares every figure that is shown until the collection is ready.
  void FinishMoves(const std::vector<double>& etalons) {
    EXPECT_NE(collection_.Conditions()["Balanced"].status, "True");
    collection_.Change([](Settings* s) { s->transfer_rate = "2Mi"; });
    collection_.Await("the end of the moves", [&] {
      for (const nlohmann::json& rows : {CtlJson("shards"), StatusFile()["shards"]}) {
        for (const nlohmann::json& row : rows) {
          if (!row.is_object() || !row.value("etalon", nlohmann::json()).is_number()) continue;
          const std::string name = row.value("shard", row.value("name", ""));
          EXPECT_TRUE(ShowsFormula(row, etalons.at(name.back() - '0'))) << row;
        }
      }
      return HasFailure() || collection_.Conditions()["Ready"].status == "True";
    });
  }

  bool hastens_alert_ = true;
};

TEST_F(ReshardingMetricsTest, FollowASplitARebalancingAndADrain) {
  const auto begin_slowly = [&](int shards, const std::string& overrides) {
    collection_.Change([&](Settings* s) {
      s->shards = shards;
      s->more = "  shards: [" + overrides + "]\n";
      s->transfer_rate = "1";
    });
  };
  const char* stuck = R"(count(ALERTS{alertname="EtalonReshardingStuck", alertstate="firing"}))";
  begin_slowly(4, "");
  AwaitFormula({30, 30, 30, 30});
  AwaitValues("job", "max by (job) (etalon_disbalance_ratio)", ElementsAre(Pair("sidecars", 1)));
  AwaitValues("job", "etalon_reshard_remaining_buckets", ElementsAre(Pair("operator", 60)));
  EXPECT_EQ(StatusFile()["resharding"]["remaining"], 60);
  AwaitValues("shard", R"(etalon_transfer_limit{limit="RateLimit"})",
              ElementsAre(Pair("shard-0", 1), Pair("shard-1", 1)));
  EXPECT_TRUE(collection_.Await("the limit in status.json and in etalonctl", [&] {
    nlohmann::json shards = CtlJson("shards");
    return StatusFile()["resharding"]["limit"] == "RateLimit" && shards.is_array() &&
           shards[0]["limit"]["kind"] == "RateLimit";
  }));
  EXPECT_EQ(Times(collection_.Ctl({"status"}).text, "etalon 30, disbalance 100.0%"), 4);
  const std::vector<Process> targets = {collection_.Leader("shard-2"),
                                        collection_.Leader("shard-3")};
  for (const Process& target : targets) collection_.Signal(target, SIGSTOP);
  AwaitValues("replica", "etalon_up == 0", ::testing::SizeIs(2));
  AwaitValues("", stuck, ElementsAre(Pair("", 1)));
  AwaitValues("job", "etalon_reshard_remaining_buckets", ElementsAre(Pair("operator", 60)));
  AwaitValues("code", "etalon_router_alert == 1", Values());
  for (const Process& target : targets) collection_.Signal(target, SIGCONT);
  FinishMoves({30, 30, 30, 30});
  AwaitValues("", stuck, Values());

  begin_slowly(4, "{name: shard-3, weight: 300}");
  AwaitFormula({20, 20, 20, 60});
  FinishMoves({20, 20, 20, 60});

  begin_slowly(3, "");
  AwaitFormula({40, 40, 40, 0});
  FinishMoves({40, 40, 40, 0});

  collection_.Change([](Settings* s) { s->rebalance = false; });
  AwaitValues("shard", "etalon_disbalance_ratio or etalon_buckets_etalon", Values());
}

class ScaleOutAlertsTest : public ReshardingMetricsTest {
 protected:
  ScaleOutAlertsTest() { hastens_alert_ = false; }
};

TEST_F(ScaleOutAlertsTest, NoneFires) {
  AwaitFormula({60, 60});
  collection_.Change([](Settings* s) {
    s->shards = 4;
    s->transfer_rate = "1Mi";
  });
  AwaitFormula({30, 30, 30, 30});
  AwaitValues("job", "max by (job) (etalon_disbalance_ratio)", ElementsAre(Pair("sidecars", 0)));
  EXPECT_EQ(Query("alertname", R"(max_over_time(ALERTS{alertstate="firing"}[5m]))"), Values());
  // The test is shorter than the rules' delays, so these must not even have been pending.
  for (const std::string rule :
       {"RouterShardUnreachable", "ShardDegraded", "TransferStuck", "RebalancingImpossible"}) {
    EXPECT_EQ(Query("code", "max_over_time(ALERTS{alertname=\"Etalon" + rule + "\"}[5m])"),
              Values())
        << rule;
  }
}

}  // namespace
}  // namespace etalon::e2e
