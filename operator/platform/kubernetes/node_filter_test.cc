#include "operator/platform/kubernetes/node_filter.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

namespace etalon::controller {
namespace {

bool NodeTakes(const std::string& node_spec, const std::string& pod) {
  const auto node = kube::Decode<kube::Node>(nlohmann::json::parse(
      R"({"metadata": {"name": "a", "labels": {"disk": "nvme", "worker": "", "cores": "8"}},
          "status": {"conditions": [{"type": "Ready", "status": "True"}]}, "spec": )" +
      node_spec + "}"));
  return TakesPod(node.value(), nlohmann::json::parse(pod));
}

bool MatchesTerms(const std::string& terms) {
  return NodeTakes("{}", R"({"affinity": {"nodeAffinity": {
      "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": )" +
                             terms + "}}}}");
}

bool MatchesExpression(const std::string& key, const std::string& relation,
                       const std::string& values) {
  return MatchesTerms(R"([{"matchExpressions": [{"key": ")" + key + R"(", "operator": ")" +
                      relation + R"(", "values": )" + values + "}]}]");
}

TEST(NodeFilter, ANodeMustBeSchedulableAndSelected) {
  EXPECT_TRUE(NodeTakes("{}", "null"));
  EXPECT_FALSE(NodeTakes(R"({"unschedulable": true})", "{}"));
  EXPECT_TRUE(NodeTakes("{}", R"({"nodeSelector": {"disk": "nvme", "worker": ""}})"));
  EXPECT_FALSE(NodeTakes("{}", R"({"nodeSelector": {"disk": "hdd"}})"));
  EXPECT_FALSE(NodeTakes("{}", R"({"nodeSelector": {"work": ""}})"));
}

TEST(NodeFilter, TaintsMustBeTolerated) {
  const std::string tainted =
      R"({"taints": [{"key": "db", "value": "x", "effect": "NoSchedule"}]})";
  EXPECT_FALSE(NodeTakes(tainted, "{}"));
  EXPECT_TRUE(NodeTakes(tainted, R"({"tolerations": [{"operator": "Exists"}]})"));
  EXPECT_TRUE(NodeTakes(tainted, R"({"tolerations": [{"key": "db", "value": "x"}]})"));
  EXPECT_FALSE(NodeTakes(tainted, R"({"tolerations": [{"key": "db", "value": "y"}]})"));
  EXPECT_FALSE(NodeTakes(
      tainted, R"({"tolerations": [{"key": "db", "operator": "Exists", "effect": "NoExecute"}]})"));
  EXPECT_TRUE(NodeTakes(R"({"taints": [{"key": "db", "effect": "PreferNoSchedule"}]})", "{}"));
}

TEST(NodeFilter, OneTermOfTheAffinityMustMatch) {
  EXPECT_TRUE(MatchesExpression("disk", "In", R"(["ssd", "nvme"])"));
  EXPECT_FALSE(MatchesExpression("disk", "NotIn", R"(["nvme"])"));
  EXPECT_TRUE(MatchesExpression("gpu", "NotIn", R"(["a"])"));
  EXPECT_TRUE(MatchesExpression("worker", "Exists", "null"));
  EXPECT_FALSE(MatchesExpression("worker", "DoesNotExist", "null"));
  EXPECT_TRUE(MatchesExpression("cores", "Gt", R"(["4"])"));
  EXPECT_FALSE(MatchesExpression("cores", "Lt", R"(["8"])"));
  EXPECT_FALSE(MatchesExpression("cores", "Gt", "7"));
  EXPECT_TRUE(MatchesTerms(R"([{}, {"matchFields": [{"operator": "In", "values": ["a"]}]}])"));
  EXPECT_FALSE(MatchesTerms("[{}]"));
  EXPECT_FALSE(MatchesTerms(R"("wrong")"));
}

}  // namespace
}  // namespace etalon::controller
