#include "kube/api/answer.h"

#include <gtest/gtest.h>

namespace etalon::kube {
namespace {

Status Of(int http, std::string body) { return StatusOf({{http, {}, std::move(body)}, {}}); }

TEST(AnswerTest, CodesOfStatuses) {
  const std::string plain = R"({"kind":"Status","message":"said"})";
  EXPECT_TRUE(Of(200, "").ok());
  EXPECT_TRUE(Of(201, "").ok());
  EXPECT_EQ(Of(400, plain).code(), Code::kInvalidArgument);
  EXPECT_EQ(Of(401, plain).code(), Code::kUnauthenticated);
  EXPECT_EQ(Of(403, plain).code(), Code::kPermissionDenied);
  EXPECT_EQ(Of(404, plain).code(), Code::kNotFound);
  EXPECT_EQ(Of(409, plain).code(), Code::kAborted);
  EXPECT_EQ(Of(410, plain).code(), Code::kOutOfRange);
  EXPECT_EQ(Of(422, plain).code(), Code::kInvalidArgument);
  for (const int http : {100, 302, 408, 429, 500, 502, 503, 504}) {
    EXPECT_EQ(Of(http, plain).code(), Code::kUnavailable) << http;
  }
  EXPECT_EQ(Of(422, plain).message(), "said");
}

TEST(AnswerTest, ReasonsDecideWhereTheStatusIsAmbiguous) {
  EXPECT_EQ(Of(409, R"({"reason":"AlreadyExists"})").code(), Code::kAlreadyExists);
  EXPECT_EQ(Of(409, R"({"reason":"Conflict"})").code(), Code::kAborted);
  EXPECT_EQ(
      Of(504, R"({"reason":"Timeout","details":{"causes":[{"reason":"ResourceVersionTooLarge"}]}})")
          .code(),
      Code::kOutOfRange);
  EXPECT_EQ(
      Of(422, R"({"reason":"Invalid","details":{"causes":[{"field":"metadata.uid"}]}})").code(),
      Code::kAborted);
}

TEST(AnswerTest, WhoIsNoApiServerIsQuoted) {
  EXPECT_EQ(Of(502, "<html>Bad gateway</html>").message(),
            "the API server returned status 502: <html>Bad gateway</html>");
  EXPECT_EQ(StatusOf({{}, HttpFailure{HttpFailure::Kind::kTls, false, "unknown issuer"}}).message(),
            "no response from the API server: TLS failed: unknown issuer");
}

TEST(AnswerTest, FailuresInAStream) {
  const auto of = [](const char* text) {
    return StatusOfFailure(nlohmann::json::parse(text)).code();
  };
  EXPECT_EQ(of(R"({"code":410,"reason":"Expired"})"), Code::kOutOfRange);
  EXPECT_EQ(of(R"({"code":500})"), Code::kUnavailable);
  EXPECT_EQ(of(R"({"code":"x","details":5})"), Code::kUnavailable);
  EXPECT_EQ(of("[]"), Code::kUnavailable);
}

}  // namespace
}  // namespace etalon::kube
