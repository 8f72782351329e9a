// For tests: a loop, calls that wait for their outcome, and answers as they look on the wire.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/posix/clock.h"
#include "env/posix/loop_executor.h"
#include "kube/http/rest_transport.h"

namespace etalon::kube {

inline std::string Answer(std::string_view status, std::string_view body,
                          std::string_view headers = "") {
  return fmt::format("HTTP/1.1 {}\r\n{}Content-Length: {}\r\n\r\n{}", status, headers, body.size(),
                     body);
}
constexpr std::string_view kStream = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
constexpr std::string_view kLastChunk = "0\r\n\r\n";
inline std::string Chunk(std::string_view bytes) {
  return fmt::format("{:x}\r\n{}\r\n", bytes.size(), bytes);
}

class HttpTest : public testing::Test {
 protected:
  // Notes all, and stops the loop at the end.
  struct Sink final : WatchSink {
    explicit Sink(LoopExecutor& executor) : loop(executor) {}
    void OnLine(std::string line) override {
      EXPECT_FALSE(end) << "a line after the end";
      lines.push_back(std::move(line));
      if (on_line) on_line();
    }
    void OnEnd(HttpOutcome outcome) override {
      EXPECT_FALSE(end) << "two ends";
      end = std::move(outcome);
      loop.Stop();
    }
    LoopExecutor& loop;
    std::vector<std::string> lines;
    std::optional<HttpOutcome> end;
    UniqueFunction<void()> on_line;
  };

  static void SetUpTestSuite() { StartHttp(); }
  // After each test, and whatever it left open.
  void TearDown() override { EXPECT_TRUE(FinishHttp(std::chrono::seconds(20))); }

  Deadline In(Duration duration) const { return Deadline::After(clock_.Now(), duration); }

  HttpOutcome Call(HttpTransport& transport, HttpRequest request) {
    std::optional<HttpOutcome> got;
    transport.Call(std::move(request), [&](HttpOutcome outcome) {
      got = std::move(outcome);
      loop_.Stop();
    });
    EXPECT_FALSE(got) << "a callback from within the call";
    loop_.Run();
    return std::move(*got);
  }

  std::unique_ptr<Sink> WatchToEnd(HttpTransport& transport, std::size_t max_line = 1000,
                                   Duration idle = std::chrono::seconds(20)) {
    auto sink = std::make_unique<Sink>(loop_);
    const auto handle = transport.Watch({.path = "/watch"}, max_line, idle, *sink);
    loop_.Run();
    return sink;
  }

  PosixClock clock_;
  LoopExecutor loop_{clock_};
};

}  // namespace etalon::kube
