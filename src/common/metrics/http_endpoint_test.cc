#include "common/metrics/http_endpoint.h"

#include <civetweb.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

namespace etalon::metrics {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

struct Answer {
  int code = 0;
  std::string text = {};
};

Answer Ask(const HttpEndpoint& endpoint, const std::string& request) {
  const std::string& address = endpoint.address();
  const int port = std::stoi(address.substr(address.rfind(':') + 1));
  std::array<char, 256> error{};
  mg_connection* connection = mg_download("127.0.0.1", port, 0, error.data(), error.size(),
                                          "%s HTTP/1.0\r\n\r\n", request.c_str());
  if (connection == nullptr) return {.text = error.data()};
  Answer answer{.code = mg_get_response_info(connection)->status_code};
  std::array<char, 1024> part{};
  for (int n = 0; (n = mg_read(connection, part.data(), part.size())) > 0;)
    answer.text.append(part.data(), static_cast<std::size_t>(n));
  mg_close_connection(connection);
  return answer;
}

// One for all tests: its end takes a while.
class HttpEndpointTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    auto started = HttpEndpoint::Start(
        "127.0.0.1:0", {{"/metrics", [] { return MetricsPage({}); }},
                        {"/status", [] { return Page{.code = 503, .body = "away"}; }}});
    ASSERT_TRUE(started.ok()) << started.status().ToString();
    endpoint_ = *std::move(started);
  }
  static void TearDownTestSuite() { endpoint_.reset(); }

  static inline std::unique_ptr<HttpEndpoint> endpoint_;
};

TEST_F(HttpEndpointTest, ServesItsPages) {
  const Answer metrics = Ask(*endpoint_, "GET /metrics?x=y");
  EXPECT_EQ(metrics.code, 200);
  for (const char* name :
       {"\nprocess_cpu_seconds_total ", "\nprocess_resident_memory_bytes ", "\nprocess_open_fds ",
        "\nprocess_max_fds ", "\nprocess_start_time_seconds 1"})
    EXPECT_THAT(metrics.text, HasSubstr(name));
  EXPECT_EQ(Ask(*endpoint_, "GET /healthz").text, "ok\n");
  const Answer status = Ask(*endpoint_, "GET /status");
  EXPECT_EQ(status.code, 503);
  EXPECT_EQ(status.text, "away");
  const Answer none = Ask(*endpoint_, "GET /../etc/passwd");
  EXPECT_EQ(none.code, 404);
  EXPECT_THAT(none.text, HasSubstr("/healthz /metrics /status"));
  EXPECT_EQ(Ask(*endpoint_, "POST /status").code, 405);
  EXPECT_EQ(Ask(*endpoint_, "HEAD /status").text, "");
}

TEST_F(HttpEndpointTest, SaysWhyItCannotListen) {
  const auto second = HttpEndpoint::Start(endpoint_->address(), {});
  EXPECT_EQ(second.status().code(), Code::kUnavailable);
  EXPECT_THAT(second.status().message(),
              AllOf(HasSubstr(endpoint_->address()), HasSubstr("Address already in use")));
  for (const char* address :
       {"", "9400", ":9400", "127.0.0.1:", "127.0.0.1:99999", "h:80s", "h:80,h:81"}) {
    const Status status = HttpEndpoint::Start(address, {}).status();
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << address;
    EXPECT_THAT(status.message(), HasSubstr("host:port"));
  }
}

}  // namespace
}  // namespace etalon::metrics
