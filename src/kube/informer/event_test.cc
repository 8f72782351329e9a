#include "kube/informer/event.h"

#include <gtest/gtest.h>

#include <string>

namespace etalon::kube {
namespace {

using Kind = WatchEvent::Kind;

std::string Line(const std::string& type, const std::string& metadata) {
  return R"({"type":")" + type + R"(","object":{"metadata":)" + metadata + "}}";
}

TEST(EventTest, WhatTheServerSends) {
  const std::string pod = R"({"namespace":"x","name":"a","resourceVersion":"17"})";
  const Result<WatchEvent> added = ParseEvent(Line("ADDED", pod));
  ASSERT_TRUE(added.ok());
  EXPECT_EQ(added->kind, Kind::kPut);
  EXPECT_EQ(added->key, (ObjectKey{"x", "a"}));
  EXPECT_EQ(added->version, 17u);
  EXPECT_EQ(ParseEvent(Line("MODIFIED", pod))->kind, Kind::kPut);
  EXPECT_EQ(ParseEvent(Line("DELETED", pod))->kind, Kind::kRemoved);
  EXPECT_EQ(ParseEvent(Line("BOOKMARK", R"({"resourceVersion":"18"})"))->version, 18u);
}

TEST(EventTest, ErrorsAreTheServers) {
  const auto error =
      ParseEvent(R"({"type":"ERROR","object":{"code":410,"message":"too old resource version"}})");
  EXPECT_EQ(error.status().code(), Code::kOutOfRange);
  EXPECT_EQ(error.status().message(), "too old resource version");
}

TEST(EventTest, AnythingElseIsGarbage) {
  for (const std::string& line :
       {std::string(), std::string("{}"), std::string("{\"type\":\"ADDED\""),
        std::string(R"({"type":"ADDED","object":5})"),
        Line("PAINTED", R"({"resourceVersion":"1"})"), Line("ADDED", R"({"name":"a"})"),
        Line("ADDED", R"({"name":"a","resourceVersion":"1x"})"),
        Line("ADDED", R"({"name":"a","resourceVersion":"99999999999999999999"})"),
        Line("ADDED", R"({"resourceVersion":"1"})")}) {
    EXPECT_EQ(ParseEvent(line).status().code(), Code::kDataLoss) << line;
  }
}

}  // namespace
}  // namespace etalon::kube
