#include "kube/api/resource.h"

#include <gtest/gtest.h>

#include "kube/api/json.h"
#include "kube/api/wall_time.h"

namespace etalon::kube {
namespace {

TEST(ResourceTest, Paths) {
  EXPECT_EQ(PathOf(kPods, {"shop", "orders-0"}), "/api/v1/namespaces/shop/pods/orders-0");
  EXPECT_EQ(PathOf(kPods, {}), "/api/v1/pods");
  EXPECT_EQ(PathOf(kStatefulSets, {"shop", ""}), "/apis/apps/v1/namespaces/shop/statefulsets");
  EXPECT_EQ(PathOf(kCollections, {"shop", "orders"}, "status"),
            "/apis/sharding.etalon.dev/v1alpha1/namespaces/shop/shardedcollections/orders/status");
  EXPECT_EQ(PathOf(kNodes, {"ignored", "a"}), "/api/v1/nodes/a") << "nodes are in no namespace";
  EXPECT_EQ(PathOf(kPods, {"x", "../secrets?a"}), "/api/v1/namespaces/x/pods/..%2Fsecrets%3Fa");
}

TEST(ResourceTest, QueriesAreEncoded) {
  EXPECT_EQ(Encoded("etalon.dev/collection=a,b \xC3\xA9"),
            "etalon.dev%2Fcollection%3Da%2Cb%20%C3%A9");
}

TEST(JsonTest, ManagedFieldsAreDroppedWhereverObjectsAre) {
  const std::string object = R"({"metadata":{"name":"a","managedFields":[{}]}})";
  const auto bare = nlohmann::json::parse(R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(*ParseJson(object), bare);
  EXPECT_EQ((*ParseJson(R"({"items":[)" + object + "," + object + "]}"))["items"][1], bare);
  EXPECT_EQ((*ParseJson(R"({"type":"ADDED","object":)" + object + "}"))["object"], bare);
}

TEST(JsonTest, WhatIsNoObjectIsRefused) {
  for (const std::string text : {"", "[]", "1", "{", "{\"a\":\"\xFF\"}", "<html>"}) {
    EXPECT_EQ(ParseJson(text).status().code(), Code::kDataLoss) << text;
  }
  const std::string deep = "{\"a\":" + std::string(100'000, '[') + std::string(100'000, ']') + "}";
  EXPECT_FALSE(ParseJson(deep).ok());
  EXPECT_TRUE(ParseJson("{\"a\":\"\\\"" + std::string(1000, '[') + "\"}").ok()) << "in a string";
}

TEST(JsonTest, TextsOfAnything) {
  const auto odd = nlohmann::json::parse(R"({"metadata":{"name":5,"namespace":"x"},"a":[1]})");
  EXPECT_EQ(KeyOf(odd), (ObjectKey{"x", ""}));
  EXPECT_EQ(TextAt(odd, {"a", "b", "c"}), "");
  EXPECT_EQ(KeyOf(nlohmann::json(3)), ObjectKey());
  EXPECT_EQ(ToText({{"log", "half a \xC3"}}), "{\"log\":\"half a \xEF\xBF\xBD\"}");
}

TEST(WallTimeTest, AsTheApiWritesIt) {
  const std::chrono::microseconds time(1'797'518'428'012'345);
  EXPECT_EQ(TimeText(time), "2026-12-17T14:40:28Z");
  EXPECT_EQ(MicroTimeText(time), "2026-12-17T14:40:28.012345Z");
  EXPECT_EQ(MicroTimeText(std::chrono::microseconds(0)), "1970-01-01T00:00:00.000000Z");
  EXPECT_EQ(ParseTime(TimeText(time)), std::chrono::floor<std::chrono::seconds>(time));
  for (const char* text :
       {"", "2026-02-30T14:40:28Z", "2026-12-17T24:40:28Z", "2026-12-17 14:40:28Z",
        "2026-12-17T14:40:-8Z", "2026-12-17T14:40:28+01:00"}) {
    EXPECT_FALSE(ParseTime(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace etalon::kube
