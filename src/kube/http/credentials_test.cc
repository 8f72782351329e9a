#include "kube/http/credentials.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "env/posix/testing/temp_dir.h"
#include "kube/http/kubeconfig.h"

namespace etalon::kube {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

constexpr char kText[] = R"(
apiVersion: v1
kind: Config
current-context: here
contexts:
- {name: here, context: {cluster: near, user: me}}
- {name: there, context: {cluster: far, user: cert, namespace: x}}
clusters:
- name: near
  cluster: {server: "https://10.0.0.1:6443", certificate-authority: pki/ca.crt}
- name: far
  cluster: {server: "https://far.example.org", certificate-authority-data: Y2EgdGV4dA==,
            tls-server-name: kubernetes}
users:
- {name: me, user: {token: s3cret}}
- {name: cert, user: {client-certificate-data: Y2VydA==, client-key: /abs/key}}
)";

// kText with one text in the place of another.
std::string Changed(const std::string& from, const std::string& to) {
  std::string text = kText;
  return text.replace(text.find(from), from.size(), to);
}

void Write(const std::string& path, const std::string& text) { std::ofstream(path) << text; }

TEST(KubeconfigTest, CurrentContextAndANamedOne) {
  const auto here = ParseKubeconfig(kText, "/etc/kube");
  ASSERT_TRUE(here.ok()) << here.status().ToString();
  EXPECT_EQ(here->server, "https://10.0.0.1:6443");
  EXPECT_EQ(here->ca.path, "/etc/kube/pki/ca.crt");
  EXPECT_EQ(here->token.text, "s3cret");

  const auto there = ParseKubeconfig(kText, "/etc/kube", {.context = "there"});
  ASSERT_TRUE(there.ok()) << there.status().ToString();
  EXPECT_EQ(there->ca.text, "ca text");
  EXPECT_EQ(there->tls_server_name, "kubernetes");
  EXPECT_EQ(there->client_certificate.text, "cert");
  EXPECT_EQ(there->client_key.path, "/abs/key");
  EXPECT_TRUE(there->token.empty());
}

TEST(KubeconfigTest, MistakesAreNamedWithTheirFieldAndWithoutSecrets) {
  const struct {
    std::string from, to, error;
  } cases[] = {
      {"current-context: here", "", "current-context: is not set"},
      {"current-context: here", "current-context: gone", "available: here, there"},
      {"user: me", "user: you", "users: there is no user \"you\""},
      {"https://10", "10", "must begin with https://"},
      {"https://10.0.0.1", "https://fd00::1", "is not a valid server URL"},
      {"https://10.0.0.1", "https://me:s3cret@10.0.0.1", "user name or password"},
      {"https://10.0.0.1", "http://10.0.0.1", "users[me]: credentials require an https://"},
      {", certificate-authority: pki/ca.crt", "", "clusters[near].certificate-authority: is miss"},
      {"certificate-authority: pki/ca.crt", "insecure-skip-tls-verify: true",
       "allow it explicitly"},
      {"certificate-authority: pki/ca.crt", "proxy-url: x", "clusters[near].proxy-url"},
      {"{token: s3cret}", "{exec: {command: aws, args: [s3cret]}}",
       "users[me].exec: credential plugins"},
      {"{token: s3cret}", "{username: me, password: s3cret}", "users[me].username"},
      {"{token: s3cret}", "{token: [s3cret]}", "users[me].token: must be a string"},
      {"{token: s3cret}", "{client-key-data: s3cret!}",
       "users[me].client-key-data: is not valid base64"},
      {"{token: s3cret}", "{client-key: s3cret}", "set both or neither"},
      {"{token: s3cret}", "{token: *s3cret}", "invalid YAML at line 15"},
  };
  for (const auto& [from, to, error] : cases) {
    const std::string message = ParseKubeconfig(Changed(from, to), "/").status().message();
    EXPECT_THAT(message, AllOf(HasSubstr(error), Not(HasSubstr("s3cret")))) << to;
  }
}

TEST(KubeconfigTest, UncheckedServersOnlyWhenAllowed) {
  const auto credentials = ParseKubeconfig(
      Changed("certificate-authority: pki/ca.crt", "insecure-skip-tls-verify: true"), "/",
      {.unchecked = KubeconfigOptions::Unchecked::kAllow});
  ASSERT_TRUE(credentials.ok());
  EXPECT_EQ(credentials->check, ServerCheck::kNone);
}

TEST(KubeconfigTest, FilesThatAreMissingShowAtTheStart) {
  const TempDir dir;
  const std::string path = dir.path() + "/config";
  EXPECT_EQ(LoadKubeconfig(path).status().code(), Code::kNotFound);
  Write(path, kText);
  EXPECT_THAT(LoadKubeconfig(path).status().message(),
              AllOf(HasSubstr(path), HasSubstr("clusters[near].certificate-authority: " +
                                               dir.path() + "/pki/ca.crt: No such file")));
  std::filesystem::create_directory(dir.path() + "/pki");
  Write(dir.path() + "/pki/ca.crt", "x");
  EXPECT_TRUE(LoadKubeconfig(path).ok());
}

TEST(InClusterTest, FilesOfTheServiceAccount) {
  const TempDir dir;
  EXPECT_THAT(InClusterCredentials("", "", dir.path()).status().message(),
              HasSubstr("KUBERNETES_SERVICE_HOST"));
  EXPECT_THAT(InClusterCredentials("10.96.0.1", "443", dir.path()).status().message(),
              HasSubstr("CA of the service account: " + dir.path() + "/ca.crt"));
  Write(dir.path() + "/ca.crt", "x");
  Write(dir.path() + "/token", "s3cret\n");
  const auto credentials = InClusterCredentials("10.96.0.1", "443", dir.path());
  ASSERT_TRUE(credentials.ok());
  EXPECT_EQ(credentials->server, "https://10.96.0.1:443");
  EXPECT_EQ(ReadToken(*credentials).value(), "s3cret");
  EXPECT_EQ(InClusterCredentials("fd00::1", "443", dir.path()).value().server,
            "https://kubernetes.default.svc:443");

  Write(dir.path() + "/token", "s3cret\r\nX-Remote-User: admin");
  EXPECT_THAT(ReadToken(*credentials).status().message(),
              AllOf(HasSubstr("invalid in a token"), Not(HasSubstr("s3cret"))));
}

}  // namespace
}  // namespace etalon::kube
