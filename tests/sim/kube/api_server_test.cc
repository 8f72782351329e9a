#include "sim/kube/api_server.h"

#include <gtest/gtest.h>

#include "env/sim/world.h"

namespace etalon::sim {
namespace {

using kube::Method;
using std::chrono::seconds;

constexpr const char* kMaps = "/api/v1/namespaces/shop/configmaps";
constexpr const char* kSets = "/apis/apps/v1/namespaces/shop/statefulsets";
constexpr const char* kMergePatch = "application/merge-patch+json";

class ApiServerTest : public ::testing::Test {
 protected:
  Answer Send(Method method, const std::string& path, const Json& body = nullptr,
              const char* type = kMergePatch) {
    const auto response =
        server.Handle("test", {method, path, type, body.is_null() ? "" : body.dump(), {}});
    return {response.status, Json::parse(response.body)};
  }
  static Json Map(const std::string& name, const Json& data = Json::object()) {
    return {{"apiVersion", "v1"},
            {"kind", "ConfigMap"},
            {"metadata", {{"name", name}, {"labels", {{"app", name}, {"all", "yes"}}}}},
            {"data", data}};
  }
  static Json Set(const std::string& name) {
    return {{"apiVersion", "apps/v1"},
            {"kind", "StatefulSet"},
            {"metadata", {{"name", name}}},
            {"spec", {{"replicas", 1}, {"serviceName", "a"}}}};
  }
  Json OwnedMap(const std::string& name, const Json& owner) {
    Json map = Map(name);
    map["metadata"]["ownerReferences"] = Json::array({OwnerReference(owner)});
    return Send(Method::kPost, kMaps, map).body;
  }

  SimWorld world{1};
  Env env = world.AddNode("api", SimWorld::ClockOptions{});
  ApiServer server{env.clock, env.core, env.random};
};

TEST_F(ApiServerTest, CreatesOnce) {
  const Answer made = Send(Method::kPost, kMaps, Map("a"));
  EXPECT_EQ(made.status, 201);
  EXPECT_EQ(TextAt(made.body, {"metadata", "namespace"}), "shop");
  EXPECT_EQ(TextAt(made.body, {"metadata", "uid"}).size(), 36u);
  EXPECT_EQ(TextAt(made.body, {"metadata", "creationTimestamp"}), "2026-01-01T00:00:00Z");
  EXPECT_EQ(Send(Method::kGet, std::string(kMaps) + "/a").body, made.body);

  const Answer again = Send(Method::kPost, kMaps, Map("a"));
  EXPECT_EQ(again.status, 409);
  EXPECT_EQ(again.body["reason"], "AlreadyExists");
  EXPECT_EQ(again.body["message"], "configmaps \"a\" already exists");

  Json generated = Map("");
  generated["metadata"] = {{"generateName", "b-"}};
  EXPECT_EQ(TextAt(Send(Method::kPost, kMaps, generated).body, {"metadata", "name"}).size(), 7u);
  EXPECT_EQ(Send(Method::kPost, kMaps, made.body).status, 500);  // it has a resourceVersion
}

TEST_F(ApiServerTest, GenerationCountsChangesOfTheSpecAndStatusIsWrittenByItself) {
  const std::string path = std::string(kSets) + "/s";
  Json set = Send(Method::kPost, kSets, Set("s")).body;
  EXPECT_EQ(set["metadata"]["generation"], 1);
  Send(Method::kPatch, path, {{"metadata", {{"labels", {{"a", "b"}}}}}});
  Send(Method::kPatch, path + "/status",
       {{"spec", {{"replicas", 9}}}, {"status", {{"replicas", 1}}}});
  Answer now = Send(Method::kPatch, path, {{"status", {{"replicas", 7}}}});
  EXPECT_EQ(now.body["metadata"]["generation"], 1);
  EXPECT_EQ(now.body["spec"]["replicas"], 1);
  EXPECT_EQ(now.body["status"]["replicas"], 1);
  now = Send(Method::kPatch, path, {{"spec", {{"replicas", 2}}}});
  EXPECT_EQ(now.body["metadata"]["generation"], 2);

  const Answer old = Send(Method::kPut, path, set);
  EXPECT_EQ(old.status, 409);
  EXPECT_EQ(old.body["reason"], "Conflict");
  now.body["spec"]["replicas"] = 3;
  EXPECT_EQ(Send(Method::kPut, path, now.body).body["metadata"]["generation"], 3);
}

TEST_F(ApiServerTest, WhatChangesNothingIsNotWritten) {
  const Json map = Send(Method::kPost, kMaps, Map("a", {{"k", "v"}})).body;
  const std::uint64_t revision = server.store().revision();
  const std::string path = std::string(kMaps) + "/a";
  EXPECT_EQ(Send(Method::kPut, path, map).body, map);
  EXPECT_EQ(Send(Method::kPatch, path, {{"data", {{"k", "v"}}}}).body, map);
  EXPECT_EQ(server.store().revision(), revision);
  ASSERT_EQ(server.writes().size(), 3u);  // but it was asked for
  EXPECT_EQ(server.writes()[2].who, "test");
  EXPECT_EQ(server.writes()[2].path, path);
}

TEST_F(ApiServerTest, PagesOfAListAreOfOneMoment) {
  for (const char* const name : {"a", "b", "c", "d"}) Send(Method::kPost, kMaps, Map(name));
  const std::string path = std::string(kMaps) + "?limit=2&labelSelector=all%3Dyes,app+notin+(b)";
  const Json first = Send(Method::kGet, path).body;
  ASSERT_EQ(first["items"].size(), 2u);
  EXPECT_EQ(first["items"][1]["metadata"]["name"], "c");
  EXPECT_FALSE(first["items"][1].contains("kind"));
  Send(Method::kDelete, std::string(kMaps) + "/d");
  Send(Method::kPost, kMaps, Map("e"));

  const std::string next = path + "&continue=" + TextAt(first, {"metadata", "continue"});
  const Json second = Send(Method::kGet, next).body;
  ASSERT_EQ(second["items"].size(), 1u);
  EXPECT_EQ(second["items"][0]["metadata"]["name"], "d");
  EXPECT_EQ(second["metadata"], (Json{{"resourceVersion", first["metadata"]["resourceVersion"]}}));
  server.ForgetHistory();
  EXPECT_EQ(Send(Method::kGet, next).status, 410);
  EXPECT_EQ(Send(Method::kGet, std::string(kMaps) + "?resourceVersion=99").status, 504);
}

TEST_F(ApiServerTest, DeletesWhoeverIsMeantWhenNobodyHoldsIt) {
  Json map = Map("a");
  map["metadata"]["finalizers"] = {"etalon.dev/hold"};
  map = Send(Method::kPost, kMaps, map).body;
  const std::string path = std::string(kMaps) + "/a";
  EXPECT_EQ(Send(Method::kDelete, path, {{"preconditions", {{"uid", "another"}}}}).status, 409);
  const Json expected = {{"uid", map["metadata"]["uid"]},
                         {"resourceVersion", map["metadata"]["resourceVersion"]}};
  const Json held = Send(Method::kDelete, path, {{"preconditions", expected}}).body;
  EXPECT_TRUE(IsDeleting(held));
  EXPECT_TRUE(Send(Method::kPost, kMaps, Map("a"))
                  .body["message"]
                  .get<std::string>()
                  .starts_with("object is being deleted"));
  Send(Method::kPatch, path, {{"metadata", {{"finalizers", nullptr}}}});
  EXPECT_EQ(Send(Method::kGet, path).status, 404);
}

TEST_F(ApiServerTest, DependentsFollowTheirOwnerOrAreLetGo) {
  for (const char* const name : {"s", "t"}) {
    const Json set = Send(Method::kPost, kSets, Set(name)).body;
    OwnedMap(std::string("of-") + name, set);
  }
  EXPECT_EQ(Send(Method::kDelete, std::string(kSets) + "/s").body["status"], "Success");
  Send(Method::kDelete, std::string(kSets) + "/t", {{"propagationPolicy", "Orphan"}});
  EXPECT_NE(server.Find(kube::kStatefulSets, {"shop", "t"}), nullptr);  // until they are let go
  world.RunFor(seconds(2));
  EXPECT_TRUE(server.All(kube::kStatefulSets).empty());
  EXPECT_EQ(server.Find(kube::kConfigMaps, {"shop", "of-s"}), nullptr);
  const ObjectPtr orphan = server.Find(kube::kConfigMaps, {"shop", "of-t"});
  ASSERT_NE(orphan, nullptr);
  EXPECT_TRUE(ControllerOf(*orphan).is_null());
}

TEST_F(ApiServerTest, SomeThingsStayAsTheyWereMade) {
  Json map = Map("a", {{"k", "v"}});
  map["immutable"] = true;
  Send(Method::kPost, kMaps, map);
  const Answer refused = Send(Method::kPatch, std::string(kMaps) + "/a", {{"data", {{"k", "w"}}}});
  EXPECT_EQ(refused.status, 422);
  EXPECT_EQ(
      refused.body["message"],
      "ConfigMap \"a\" is invalid: data: Forbidden: field is immutable when `immutable` is set");
  EXPECT_EQ(
      Send(Method::kPatch, std::string(kMaps) + "/a", {{"metadata", {{"labels", nullptr}}}}).status,
      200);
  Send(Method::kPost, kSets, Set("s"));
  EXPECT_EQ(
      Send(Method::kPatch, std::string(kSets) + "/s", {{"spec", {{"serviceName", "b"}}}}).status,
      422);
}

TEST_F(ApiServerTest, RefusesWhatItDoesNotKnow) {
  EXPECT_EQ(Send(Method::kGet, "/apis/apps/v1/daemonsets").status, 404);
  EXPECT_EQ(Send(Method::kGet, std::string(kMaps) + "?fieldSelector=a").status, 400);
  EXPECT_EQ(Send(Method::kPost, kMaps, Set("s")).status, 400);
  EXPECT_EQ(Send(Method::kPost, kMaps, {{"metadata", 1}}).status, 400);
  Send(Method::kPost, kMaps, Map("a"));
  EXPECT_EQ(Send(Method::kPatch, std::string(kMaps) + "/a", Map("a"), "application/json-patch+json")
                .status,
            415);
  EXPECT_EQ(Send(Method::kPatch, std::string(kMaps) + "/a", {{"metadata", {{"labels", 1}}}}).status,
            200);  // there are no schemas
}

}  // namespace
}  // namespace etalon::sim
