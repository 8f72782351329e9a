// Who is trusted, and who we are to the server.
#include <gmock/gmock.h>

#include <fstream>

#include "env/posix/testing/temp_dir.h"
#include "kube/http/testing/hostile_server.h"
#include "kube/http/testing/http_test.h"

namespace etalon::kube {
namespace {

using testing::HasSubstr;
using Kind = HttpFailure::Kind;
using Peer = HostileServer::Peer;
using namespace std::chrono_literals;

void AnswerAll(Peer& peer) {
  while (!peer.Read().empty()) peer.Write(Answer("200 OK", "{}"));
}

class TlsTest : public HttpTest {
 protected:
  Credentials To(const HostileServer& server, const TestAuthority& trusted) {
    return {.server = server.url(), .ca = {.field = "ca", .text = trusted.certificate()}};
  }
  // A POST, so that each has a connection of its own.
  HttpOutcome Post(Credentials credentials) {
    RestTransport transport(std::move(credentials), loop_);
    return Call(transport, {.method = Method::kPost, .path = "/", .body = "{}"});
  }
  void ExpectRefused(const HttpOutcome& outcome, const std::string& why) {
    ASSERT_TRUE(outcome.failure);
    EXPECT_EQ(outcome.failure->kind, Kind::kTls);
    EXPECT_FALSE(outcome.failure->maybe_sent);
    EXPECT_THAT(outcome.failure->text, HasSubstr(why));
  }

  const TestAuthority authority_;
};

TEST_F(TlsTest, OnlyTheGivenAuthorityIsTrusted) {
  HostileServer server(AnswerAll, authority_.Issue("IP:127.0.0.1"));
  EXPECT_EQ(Post(To(server, authority_)).response.status, 200);
  ExpectRefused(Post(To(server, TestAuthority())), "certificate signature failure");
  EXPECT_EQ(server.requests().size(), 1);
}

TEST_F(TlsTest, CertificateThatIsOutOfDateOrOfAnother) {
  HostileServer expired(AnswerAll, authority_.Issue("IP:127.0.0.1", 0));
  ExpectRefused(Post(To(expired, authority_)), "certificate has expired");

  HostileServer other(AnswerAll, authority_.Issue("DNS:kubernetes"));
  ExpectRefused(Post(To(other, authority_)), "IP address mismatch");
  Credentials named = To(other, authority_);
  named.tls_server_name = "kubernetes";
  EXPECT_EQ(Post(named).response.status, 200);
  named.tls_server_name = "kubernetes.example.org";
  ExpectRefused(Post(named), "hostname mismatch");

  Credentials unchecked = To(other, authority_);
  unchecked.check = ServerCheck::kNone;
  EXPECT_EQ(Post(unchecked).response.status, 200);
}

TEST_F(TlsTest, ServerAtAnIpv6Address) {
  if (!HostileServer::HasIpv6()) GTEST_SKIP() << "this machine has no address ::1";
  const auto ipv6 = HostileServer::Family::kIpv6;
  HostileServer server(AnswerAll, authority_.Issue("IP:::1"), "", ipv6);
  Credentials credentials = To(server, authority_);
  credentials.server += "/prefix";
  EXPECT_EQ(Post(credentials).response.status, 200);
  EXPECT_THAT(server.requests(), testing::ElementsAre(testing::StartsWith("POST /prefix")));

  HostileServer other(AnswerAll, authority_.Issue("IP:::2"), "", ipv6);
  ExpectRefused(Post(To(other, authority_)), "IP address mismatch");
  HostileServer plain(AnswerAll, ipv6);
  EXPECT_EQ(Post({.server = plain.url()}).response.status, 200);
}

TEST_F(TlsTest, ClientCertificate) {
  HostileServer server(AnswerAll, authority_.Issue("IP:127.0.0.1"), authority_.certificate());
  const Certified client = authority_.Issue("DNS:client");
  Credentials credentials = To(server, authority_);
  const auto refused = Post(credentials).failure;
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->kind, Kind::kTls);
  EXPECT_THAT(refused->text,
              HasSubstr("the server rejected the connection: a client certificate is required"));

  credentials.client_certificate = {.field = "client-certificate", .text = client.certificate};
  credentials.client_key = {.field = "client-key", .text = client.key};
  EXPECT_EQ(Post(credentials).response.status, 200);

  credentials.client_key.text = authority_.Issue("DNS:other").key;
  const auto failure = Post(credentials).failure;
  EXPECT_EQ(failure->kind, Kind::kLocal);
  EXPECT_THAT(failure->text, HasSubstr("client-key: is not the key of the client certificate"));
}

TEST_F(TlsTest, AuthorityInAFileThatIsReplaced) {
  const TempDir dir;
  const std::string path = dir.path() + "/ca.crt";
  HostileServer server(AnswerAll, authority_.Issue("IP:127.0.0.1"));
  RestTransport transport({.server = server.url(), .ca = {.field = "ca", .path = path}}, loop_);
  const HttpRequest request = {.method = Method::kPost, .path = "/"};
  EXPECT_EQ(Call(transport, request).failure->kind, Kind::kLocal);
  std::ofstream(path) << TestAuthority().certificate();
  ExpectRefused(Call(transport, request), "certificate");
  std::ofstream(path) << authority_.certificate();
  EXPECT_EQ(Call(transport, request).response.status, 200);
}

TEST_F(TlsTest, NothingWasSentWhenTheHandshakeTakesTooLong) {
  HostileServer server([](Peer& peer) {
    while (!peer.Closed()) {
    }
  });
  Credentials credentials = To(server, authority_);
  credentials.server.replace(0, 4, "https");
  RestTransport transport(credentials, loop_);
  const auto failure =
      Call(transport, {.method = Method::kPost, .path = "/", .deadline = In(100ms)}).failure;
  EXPECT_EQ(failure->kind, Kind::kTimeout);
  EXPECT_FALSE(failure->maybe_sent);
}

TEST_F(TlsTest, WatchThroughTls) {
  HostileServer server(
      [](Peer& peer) {
        peer.Read();
        peer.Write(kStream);
        for (const char c : std::string_view("one\ntwo\n")) peer.Write(Chunk({&c, 1}));
        peer.Write(kLastChunk);
        peer.Closed();
      },
      authority_.Issue("IP:127.0.0.1"));
  RestTransport transport(To(server, authority_), loop_);
  EXPECT_THAT(WatchToEnd(transport)->lines, testing::ElementsAre("one", "two"));
}

}  // namespace
}  // namespace etalon::kube
