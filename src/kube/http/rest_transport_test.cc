// The transport against a server that does everything wrong, without TLS (see tls_test.cc).
#include "kube/http/rest_transport.h"

#include <gmock/gmock.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <future>

#include "env/posix/testing/temp_dir.h"
#include "kube/http/testing/hostile_server.h"
#include "kube/http/testing/http_test.h"

namespace etalon::kube {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;
using Kind = HttpFailure::Kind;
using Peer = HostileServer::Peer;
using namespace std::chrono_literals;

class RestTransportTest : public HttpTest {
 protected:
  RestTransport To(const HostileServer& server, RestOptions options = {}) {
    return RestTransport({.server = server.url()}, loop_, std::move(options));
  }
  // Whoever waits for the client to be gone tells so here; what it left for the loop runs then.
  void RunUntilGone() {
    EXPECT_EQ(gone_.get_future().wait_for(20s), std::future_status::ready);
    loop_.Post([this] { loop_.Stop(); });
    loop_.Run();
  }
  void TellWhenGone(Peer& peer) {
    if (peer.Closed()) gone_.set_value();
  }

 private:
  std::promise<void> gone_;
};

TEST_F(RestTransportTest, SendsWhatItIsGivenAndTheTokenOfTheMoment) {
  HostileServer server([](Peer& peer) {
    while (!peer.Read().empty()) peer.Write(Answer("201 Created", "{}"));
  });
  const TempDir dir;
  const std::string token = dir.path() + "/token";
  std::ofstream(token) << "first\n";
  RestTransport transport({.server = server.url() + "/prefix", .token = {.path = token}}, loop_);

  const HttpOutcome patched = Call(transport, {.method = Method::kPatch,
                                               .path = "/api/v1/pods?labelSelector=a%3Db%2Cc&x=1",
                                               .content_type = "application/merge-patch+json",
                                               .body = "{\"a\":1}"});
  EXPECT_EQ(patched.response.status, 201);
  EXPECT_EQ(patched.response.body, "{}");
  std::ofstream(token) << "second\n";
  Call(transport, {.method = Method::kDelete, .path = "/a", .content_type = "x/y", .body = "{}"});

  const auto requests = server.requests();
  ASSERT_EQ(requests.size(), 2);
  EXPECT_THAT(requests[0],
              StartsWith("PATCH /prefix/api/v1/pods?labelSelector=a%3Db%2Cc&x=1 HTTP/1.1\r\n"));
  EXPECT_THAT(requests[0], HasSubstr("Content-Type:application/merge-patch+json\r\n"));
  EXPECT_THAT(requests[0], HasSubstr("Authorization:Bearer first\r\n"));
  EXPECT_THAT(requests[0], HasSubstr("\r\n\r\n{\"a\":1}"));
  EXPECT_THAT(requests[1], StartsWith("DELETE /prefix/a "));
  EXPECT_THAT(requests[1], HasSubstr("Authorization:Bearer second\r\n"));
  EXPECT_THAT(requests[1], HasSubstr("\r\n\r\n{}"));

  std::filesystem::remove(token);
  const auto failure = Call(transport, {.path = "/"}).failure;
  EXPECT_EQ(failure->kind, Kind::kLocal);
  EXPECT_FALSE(failure->maybe_sent);
  EXPECT_THAT(failure->text, HasSubstr(token));
}

TEST_F(RestTransportTest, StatusAndRetryAfterOfARefusal) {
  HostileServer server([](Peer& peer) {
    peer.Read();
    peer.Write(Answer("429 Too Many Requests", "{\"code\":429}", "retry-after: 7\r\n"));
  });
  RestTransport transport = To(server);
  const HttpOutcome outcome = Call(transport, {.method = Method::kPost, .path = "/"});
  EXPECT_FALSE(outcome.failure);
  EXPECT_EQ(outcome.response.status, 429);
  EXPECT_EQ(outcome.response.retry_after, 7s);
  EXPECT_EQ(outcome.response.body, "{\"code\":429}");
}

TEST_F(RestTransportTest, LinesOfAWatchHoweverTheyAreCut) {
  std::atomic<std::size_t> step = 1;
  HostileServer server([&](Peer& peer) {
    const std::string_view events = "{\"a\":1}\n{\"b\":22}\n{\"c\":333}\n";
    peer.Read();
    peer.Write(kStream);
    for (std::size_t at = 0; at < events.size(); at += step) {
      // The chunk's own frame is cut, too.
      const std::string chunk = Chunk(events.substr(at, step));
      peer.Write(chunk.substr(0, 2));
      peer.Write(chunk.substr(2));
    }
    peer.Write(kLastChunk);
    peer.Closed();
  });
  RestTransport transport = To(server);
  for (; step < 30; step += 4) {
    const auto sink = WatchToEnd(transport);
    EXPECT_THAT(sink->lines, ElementsAre("{\"a\":1}", "{\"b\":22}", "{\"c\":333}"));
    EXPECT_FALSE(sink->end->failure);
    EXPECT_EQ(sink->end->response.status, 200);
  }
}

TEST_F(RestTransportTest, ConnectionThatClosesAtAnyPlace) {
  const std::string whole =
      std::string(kStream) + Chunk("one\ntw") + Chunk("o\n") + std::string(kLastChunk);
  std::atomic<std::size_t> cut = 0;
  HostileServer server([&](Peer& peer) {
    peer.Read();
    peer.Write(std::string_view(whole).substr(0, cut));
  });
  RestTransport transport = To(server);
  const std::vector<std::string> all = {"one", "two"};
  for (; cut < whole.size(); ++cut) {
    const auto sink = WatchToEnd(transport);
    ASSERT_TRUE(sink->end->failure) << cut;
    EXPECT_EQ(sink->end->failure->kind, Kind::kClosed) << cut << sink->end->failure->text;
    ASSERT_LE(sink->lines.size(), 2);
    EXPECT_TRUE(std::equal(sink->lines.begin(), sink->lines.end(), all.begin())) << cut;
    const auto failure = Call(transport, {.method = Method::kPut, .path = "/"}).failure;
    ASSERT_TRUE(failure) << cut;
    EXPECT_TRUE(failure->maybe_sent);
  }
  EXPECT_EQ(WatchToEnd(transport)->lines, all);
}

TEST_F(RestTransportTest, WhatIsNotHttpOrTooLong) {
  const std::string stream(kStream);
  const std::vector<std::string> answers = {
      "garbage\r\n\r\n",
      "HTTP/1.1 103 Early Hints\r\n\r\n",
      stream + "zz\r\n\r\n",
      stream + "-1\r\n\r\n\r\n",
      stream + Chunk(std::string(1001, 'x')),
      Answer("200 OK", std::string(1001, 'x')),
  };
  std::atomic<std::size_t> next = 0;
  HostileServer server([&](Peer& peer) {
    peer.Read();
    peer.Write(answers[next]);
    peer.Closed();
  });
  RestTransport transport = To(server, {.max_body = 1000});
  for (; next < answers.size(); ++next) {
    const auto failure = Call(transport, {.path = "/"}).failure;
    ASSERT_TRUE(failure) << answers[next];
    EXPECT_EQ(failure->kind, Kind::kProtocol) << answers[next] << failure->text;
  }
}

TEST_F(RestTransportTest, LongLinesAndALineOverTheLimit) {
  constexpr std::size_t kMiB = 1 << 20;
  HostileServer server([](Peer& peer) {
    peer.Read();
    peer.Write(kStream);
    for (int i = 0; i < 3; ++i) peer.Write(Chunk(std::string(kMiB, 'x') + "\n"));
    peer.Write(Chunk(std::string(kMiB + 1, 'x') + "\n"));
    peer.Closed();
  });
  RestTransport transport = To(server);
  const auto sink = WatchToEnd(transport, kMiB);
  EXPECT_EQ(sink->lines, std::vector<std::string>(3, std::string(kMiB, 'x')));
  EXPECT_EQ(sink->end->failure->kind, Kind::kProtocol);
  EXPECT_THAT(sink->end->failure->text, HasSubstr("longer than 1048576 bytes"));
}

TEST_F(RestTransportTest, WatchThatIsRefusedHasABodyAndNoLines) {
  HostileServer server([](Peer& peer) {
    peer.Read();
    peer.Write(Answer("410 Gone", "{\"reason\":\"Expired\"}\n"));
  });
  RestTransport transport = To(server);
  const auto sink = WatchToEnd(transport);
  EXPECT_THAT(sink->lines, IsEmpty());
  EXPECT_FALSE(sink->end->failure);
  EXPECT_EQ(sink->end->response.status, 410);
  EXPECT_EQ(sink->end->response.body, "{\"reason\":\"Expired\"}\n");
}

TEST_F(RestTransportTest, SilentServer) {
  HostileServer server([](Peer& peer) { peer.Read(), peer.Closed(); });
  RestTransport transport = To(server);
  const auto failure =
      Call(transport, {.method = Method::kPost, .path = "/", .deadline = In(50ms)}).failure;
  EXPECT_EQ(failure->kind, Kind::kTimeout);
  EXPECT_TRUE(failure->maybe_sent);
  EXPECT_EQ(WatchToEnd(transport, 1000, 50ms)->end->failure->kind, Kind::kTimeout);
  RestTransport impatient = To(server, {.idle = 50ms});
  EXPECT_EQ(Call(impatient, {.path = "/"}).failure->kind, Kind::kTimeout);
}

TEST_F(RestTransportTest, SlowServerDoesNotHoldACallBeyondItsDeadline) {
  HostileServer server([](Peer& peer) {
    peer.Read();
    peer.Write(kStream);
    while (!peer.Closed(5ms)) peer.Write(Chunk("x"));
  });
  RestTransport transport = To(server);
  const auto failure = Call(transport, {.path = "/", .deadline = In(100ms)}).failure;
  EXPECT_EQ(failure->kind, Kind::kTimeout);
}

TEST_F(RestTransportTest, ServerThatIsNotThere) {
  std::string url;
  {
    url = HostileServer([](Peer&) {}).url();
  }
  RestTransport transport({.server = url}, loop_);
  for (const Method method : {Method::kGet, Method::kPost}) {
    const auto failure = Call(transport, {.method = method, .path = "/"}).failure;
    EXPECT_EQ(failure->kind, Kind::kConnect);
    EXPECT_FALSE(failure->maybe_sent);
    EXPECT_THAT(failure->text, HasSubstr(url));
  }
}

TEST_F(RestTransportTest, OnlyAGetIsSentAgainWhenAUsedConnectionCloses) {
  // Answers a GET if it is the first request of its connection, and closes at any other.
  HostileServer server([](Peer& peer) {
    if (!peer.Read().starts_with("GET")) return;
    peer.Write(Answer("200 OK", "{}"));
    peer.Read();
  });
  RestTransport transport = To(server);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(Call(transport, {.path = "/"}).response.status, 200);
    const auto failure = Call(transport, {.method = Method::kPost, .path = "/", .body = "x"});
    EXPECT_TRUE(failure.failure->maybe_sent);
  }
  const auto requests = server.requests();
  EXPECT_EQ(std::count_if(requests.begin(), requests.end(),
                          [](const std::string& request) { return request.starts_with("POST"); }),
            5);
}

TEST_F(RestTransportTest, WatchThatIsCancelledByItsOwnLine) {
  HostileServer server([this](Peer& peer) {
    peer.Read();
    peer.Write(std::string(kStream) + Chunk("1\n2\n3\n"));
    TellWhenGone(peer);
  });
  RestTransport transport = To(server);
  Sink sink(loop_);
  auto handle = transport.Watch({.path = "/"}, 1000, 20s, sink);
  sink.on_line = [&] {
    handle.reset();
    loop_.Stop();
  };
  loop_.Run();
  RunUntilGone();
  EXPECT_THAT(sink.lines, ElementsAre("1"));
  EXPECT_FALSE(sink.end);
}

TEST_F(RestTransportTest, DestroyedWithCallsOpen) {
  std::atomic<int> open = 2;
  HostileServer server([&](Peer& peer) {
    if (peer.Read().starts_with("GET /watch")) peer.Write(std::string(kStream) + Chunk("1\n2\n"));
    if (peer.Closed() && --open == 0) loop_.Stop();
  });
  auto transport = std::make_unique<RestTransport>(Credentials{.server = server.url()}, loop_);
  Sink sink(loop_);
  const auto held = std::make_shared<int>();
  transport->Call({.method = Method::kPost, .path = "/", .deadline = In(1h)},
                  [held](HttpOutcome) { ADD_FAILURE() << "a callback of what is gone"; });
  const auto handle = transport->Watch({.path = "/watch"}, 1000, 20s, sink);
  sink.on_line = [&] {
    if (server.requests().size() < 2) return loop_.Post([&] { sink.on_line(); });
    transport.reset();
    EXPECT_EQ(held.use_count(), 1) << "the callback is kept";
  };
  loop_.Run();  // until the server has seen both go
  EXPECT_FALSE(sink.end);
}

TEST_F(RestTransportTest, LinesThatNobodyTakesAreBounded) {
  HostileServer server([this](Peer& peer) {
    peer.Read();
    peer.Write(kStream);
    while (peer.Write(Chunk(std::string(99, 'x') + "\n"))) {
    }
    TellWhenGone(peer);
  });
  RestTransport transport = To(server, {.max_waiting = 10'000});
  Sink sink(loop_);
  const auto handle = transport.Watch({.path = "/"}, 1000, 20s, sink);
  RunUntilGone();  // only now somebody takes
  if (!sink.end) loop_.Run();
  EXPECT_THAT(sink.lines, Not(IsEmpty()));
  EXPECT_LE(sink.lines.size(), 101);
  EXPECT_EQ(sink.end->failure->kind, Kind::kClosed);
}

TEST_F(RestTransportTest, PeersThatAreGoneWithoutAWordAreNoticed) {
  HostileServer server([this](Peer& peer) {
    peer.Read();
    loop_.Stop();
    peer.Closed();
  });
  RestTransport transport = To(server);
  transport.Call({.path = "/"}, [](HttpOutcome) {});
  loop_.Run();
  int found = 0;
  for (int fd = 0; fd < 1024; ++fd) {
    sockaddr_in peer = {};
    socklen_t size = sizeof peer;
    if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (ntohs(peer.sin_port) != server.port()) continue;
    int on = 0;
    size = sizeof on;
    ::getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, &size);
    found += on;
  }
  EXPECT_EQ(found, 1);
}

}  // namespace
}  // namespace etalon::kube
