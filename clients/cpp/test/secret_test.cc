// Connecting with a user's Secret, and following its changes.
#include <gmock/gmock.h>
#include <grpcpp/security/server_credentials.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "fake_router.h"

namespace etalon::client::testing {
namespace {

constexpr char kServerName[] = "router.orders.test.etalon.internal";

// A self-signed certificate, which therefore is its own CA.
struct SelfSigned {
  explicit SelfSigned(const std::string& name) {
    EVP_PKEY* pair = EVP_EC_gen("P-256");
    X509* x509 = X509_new();
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x509), "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    X509_set_issuer_name(x509, X509_get_subject_name(x509));
    X509_gmtime_adj(X509_getm_notBefore(x509), -3600);
    X509_gmtime_adj(X509_getm_notAfter(x509), 3600);
    X509_set_pubkey(x509, pair);
    X509_sign(x509, pair, EVP_sha256());
    BIO* pem = BIO_new(BIO_s_mem());
    PEM_write_bio_X509(pem, x509);
    certificate = Drain(pem);
    PEM_write_bio_PrivateKey(pem, pair, nullptr, nullptr, 0, nullptr, nullptr);
    key = Drain(pem);
    BIO_free(pem);
    X509_free(x509);
    EVP_PKEY_free(pair);
  }

  static std::string Drain(BIO* bio) {
    std::string text(BIO_ctrl_pending(bio), '\0');
    BIO_read(bio, text.data(), static_cast<int>(text.size()));
    return text;
  }

  std::string certificate;
  std::string key;
};

class Secrets : public ::testing::Test {
 protected:
  static constexpr char kFirst[] = "Basic YXBwOmZpcnN0";       // app:first
  static constexpr char kSecond[] = "Basic YXBwOnNlY29uZA==";  // app:second

  Secrets() {
    EXPECT_NE(mkdtemp(directory_.data()), nullptr);
    Write({{"address", router_.address() + "\r\n"},
           {"ca.crt", "\xEF\xBB\xBF" + server_.certificate},
           {"server-name", kServerName},
           {"username", std::string("\xFF\xFE"
                                    "a\0p\0p\0\r\0\n\0",
                                    12)},
           {"password", "first\n"}});
    router_.on_batch = [this](grpc::ServerContext* context, FakeRouter::Stream* stream) {
      if (LoginOf(*context) != login_.load()) return grpc::Status(grpc::UNAUTHENTICATED, "wrong");
      if (!withdraw_.exchange(false)) return router_.Serve(stream);
      api::BatchRequest batch;
      api::BatchResponse accepted;
      accepted.add_responses();
      router_.Read(stream, &batch);
      stream->Write(accepted);
      router_.Read(stream, &batch);
      login_ = kSecond;
      Write(on_withdrawal_);
      return grpc::Status(grpc::UNAUTHENTICATED, "withdrawn");
    };
    grpc::SslServerCredentialsOptions tls(GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_BUT_DONT_VERIFY);
    tls.pem_key_cert_pairs.push_back({server_.key, server_.certificate});
    router_.Start(grpc::SslServerCredentials(tls));
  }
  ~Secrets() override {
    router_.Stop();
    std::filesystem::remove_all(directory_);
  }

  // The authorization metadata, or else the name in the certificate.
  static std::string LoginOf(const grpc::ServerContext& context) {
    std::vector<grpc::string_ref> found =
        context.auth_context()->FindPropertyValues("x509_common_name");
    const auto header = context.client_metadata().find("authorization");
    if (header != context.client_metadata().end()) found = {header->second};
    return found.empty() ? "" : std::string(found[0].data(), found[0].size());
  }

  void Write(const std::map<std::string, std::string>& files) const {
    for (const auto& [name, text] : files) std::ofstream(directory_ + "/" + name) << text;
  }
  std::unique_ptr<Client> Connect(bool wait_for_router = true) const {
    return MustConnect({}, {.wait_for_router = wait_for_router, .secret_directory = directory_});
  }
  static Status Put(Client& client) { return client.Put(1, "space", "key", "value"); }

  const SelfSigned server_{kServerName};
  std::string directory_ = ::testing::TempDir() + "secret-XXXXXX";
  std::atomic<const char*> login_ = kFirst;
  std::atomic<bool> withdraw_ = false;  // The next stream ends after it has received a call.
  std::map<std::string, std::string> on_withdrawal_;
  FakeRouter router_;
};

TEST_F(Secrets, TheServiceAddressServesWhileTheOthersAreStale) {
  Write({{"address", "127.0.0.1:1"}, {"service-address", router_.address() + "\r\n"}});
  EXPECT_TRUE(Put(*Connect()).ok());
}

TEST_F(Secrets, WrongPasswordFailsUntilItIsCorrected) {
  Write({{"password", "hunter2"}});
  const auto client = Connect();
  const Error error = Put(*client).error();
  EXPECT_EQ(error.type, ErrorType::kUnauthenticated);
  EXPECT_THAT(error.message, ::testing::HasSubstr(directory_));
  EXPECT_THAT(error.message, ::testing::Not(::testing::HasSubstr("hunter2")));
  Write({{"password", "first"}});
  EXPECT_TRUE(Put(*client).ok());
}

TEST_F(Secrets, WithdrawnPasswordIsReplacedAndTheWriteKeepsItsId) {
  on_withdrawal_ = {{"password", "second"}};
  withdraw_ = true;
  ASSERT_TRUE(Put(*Connect()).ok());
  const std::vector<api::Request> requests = router_.requests();
  ASSERT_EQ(requests.size(), 4u);
  EXPECT_NE(requests[1].put().request_id().client(), 0u);
  EXPECT_EQ(requests[1].put().SerializeAsString(), requests[3].put().SerializeAsString());
}

TEST_F(Secrets, ASourceInMemoryIsToldToReadAgainAfterARejection) {
  SecretSource::Files files = {{"ca.crt", server_.certificate},
                               {"server-name", kServerName},
                               {"username", "app\r\n"},
                               {"password", "first"}};
  const SecretSource source = {"memory", [&](bool after_failure) -> Result<SecretSource::Files> {
                                 if (after_failure) files["password"] = "second";
                                 return files;
                               }};
  EXPECT_FALSE(Client::Connect({}, {.secret_directory = directory_, .secret_source = source}).ok());
  EXPECT_FALSE(Client::Connect({router_.address()}, {.secret_source = SecretSource()}).ok());
  withdraw_ = true;
  EXPECT_TRUE(Put(*MustConnect({router_.address()}, {.secret_source = source})).ok());
  EXPECT_EQ(files["password"], "second");
}

TEST_F(Secrets, RemovedUserLeavesAWriteInDoubt) {
  withdraw_ = true;
  const Error error = Put(*Connect()).error();
  EXPECT_EQ(error.type, ErrorType::kOutcomeUnknown);
  EXPECT_EQ(error.code, grpc::UNAUTHENTICATED);
}

TEST_F(Secrets, MismatchedKeyNeverReplacesAGoodOne) {
  const SelfSigned first("first"), second("second");
  std::filesystem::remove(directory_ + "/password");
  Write({{"tls.crt", first.certificate}, {"tls.key", first.key}});
  const auto client = Connect();
  Write({{"tls.crt", second.certificate}});
  EXPECT_THAT(Put(*client).error().message, ::testing::HasSubstr("ignored: the file tls.key"));
  login_ = "first";
  while (!Put(*client).ok()) continue;  // The rejection stands until the next attempt.

  Write({{"tls.key", second.key}});
  login_ = "second";
  const auto logins = [&] {
    return std::ranges::count_if(router_.requests(), [](const auto& r) { return r.id() == 0; });
  };
  while (logins() < 2) ASSERT_TRUE(Put(*client).ok());
}

TEST_F(Secrets, UnusableFilesAreNamed) {
  Write({{"ca.crt", server_.certificate + server_.certificate.substr(0, 100)}});
  EXPECT_THAT(Client::Connect({}, {.secret_directory = directory_}).error().message,
              ::testing::HasSubstr("the file ca.crt"));
  EXPECT_FALSE(Client::Connect({router_.address()}, {.secret_directory = ""}).ok());
}

TEST_F(Secrets, TlsFailuresNameTheirCause) {
  // A diagnosis can time out on a busy machine.
  const auto eventually_says = [&](const std::string& cause) {
    std::string message;
    for (int i = 0; i < 20 && message.find(cause) == std::string::npos; ++i)
      message = Put(*Connect(/*wait_for_router=*/false)).error().message;
    EXPECT_THAT(message, ::testing::HasSubstr(cause));
  };
  Write({{"ca.crt", SelfSigned("other").certificate}});
  eventually_says("under ca.crt: self-signed");
  FakeRouter plaintext;
  plaintext.Start();
  Write({{"address", plaintext.address()}});
  eventually_says("does not speak TLS");
  EXPECT_THAT(plaintext.requests(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace etalon::client::testing
