#include "backup/stores/s3_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "backup/stores/rclone.h"
#include "backup/stores/s3_credentials.h"
#include "backup/stores/testing/s3_server.h"

namespace etalon::backup {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Every test has its own TMPDIR, and no S3 keys in its environment unless it sets them.
class S3StoreTest : public ::testing::Test {
 protected:
  S3StoreTest() {
    std::filesystem::create_directory(temporary());
    SetVariable("TMPDIR", temporary());
    for (const char* name : {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"})
      SetVariable(name, "");
  }

  // NOLINTBEGIN(concurrency-mt-unsafe): no store has a thread at these times.
  ~S3StoreTest() override {
    EXPECT_TRUE(std::filesystem::is_empty(temporary()));
    for (const auto& [name, value] : saved_)
      value ? ::setenv(name.c_str(), value->c_str(), 1) : ::unsetenv(name.c_str());
  }

  void SetVariable(const std::string& name, const std::string& value) {
    const char* old = std::getenv(name.c_str());
    saved_.try_emplace(name, old == nullptr ? std::nullopt : std::optional<std::string>(old));
    ::setenv(name.c_str(), value.c_str(), 1);
  }
  // NOLINTEND(concurrency-mt-unsafe)

  void WriteCredential(const std::string& name, const std::string& content) const {
    std::ofstream(server_.credentials_dir() + "/" + name) << content;
  }

  std::unique_ptr<ObjectStore> Open(const std::string& url = "s3://backups/prefix") const {
    auto store = OpenS3Store(url, options_);
    EXPECT_EQ(store.status().ToString(), "OK");
    return store.ok() ? *std::move(store) : nullptr;
  }

  // Replaces rclone by a shell script.
  void FakeRclone(const std::string& script) {
    options_.program = dir_.path() + "/fake-rclone";
    std::ofstream(options_.program) << "#!/bin/sh\ncd '" << dir_.path() << "'\n" << script << "\n";
    std::filesystem::permissions(options_.program, std::filesystem::perms::owner_all);
  }

  std::string Recorded(const std::string& name) const {
    std::stringstream text;
    text << std::ifstream(dir_.path() + "/" + name).rdbuf();
    return text.str();
  }

  // Returns the failure of each kind of operation. The batches have many objects.
  static std::vector<std::string> Failures(ObjectStore& store) {
    std::vector<std::string> paths;
    std::vector<ObjectInfo> objects;
    for (int i = 0; i < 40; ++i) {
      paths.push_back("a/" + std::to_string(i));
      objects.push_back({paths.back(), 1});
    }
    return {store.List("a").status().ToString(), store.Get("a/b", 1).status().ToString(),
            store.Put("a/b", "x").ToString(), store.Delete(paths).ToString(),
            store.StartDownloads(objects)->Next().status().ToString()};
  }

  std::string temporary() const { return dir_.path() + "/tmp"; }

  TempDir dir_;
  S3Server server_;  // Only the RealS3 tests start it.
  S3Options options_ = server_.options();
  std::map<std::string, std::optional<std::string>> saved_;
};

class RealS3Store : public S3StoreTest {
 protected:
  void SetUp() override { S3Server::Install(); }
};

TEST_F(S3StoreTest, ALongPatienceDelaysNeitherRetriesNorProbes) {
  const Duration patience = std::chrono::minutes(5);
  EXPECT_EQ(RclonePause(patience, 1), std::chrono::milliseconds(500));
  EXPECT_EQ(RclonePause(patience, 2), std::chrono::seconds(1));
  EXPECT_EQ(RclonePause(patience, 1000), std::chrono::seconds(8));
  EXPECT_EQ(RcloneProbeInterval(patience), std::chrono::seconds(8));
}

TEST_F(S3StoreTest, RejectsBadLocationsAndOptions) {
  for (const char* url : {"s3://", "s3:///p", "s3://key:password@b/p", "s3://b//p", "s3://b/../p",
                          "s3://b/p\nq", "s3://b,x=y/p"}) {
    EXPECT_THAT(OpenS3Store(url, options_).status().ToString(),
                AllOf(StartsWith("INVALID_ARGUMENT"), Not(HasSubstr("password"))))
        << url;
  }
  for (const char* endpoint :
       {"host:9000", "ftp://h", "http://", "http://k:password@h", "http://h "}) {
    options_.endpoint = endpoint;
    EXPECT_THAT(OpenS3Store("s3://b", options_).status().ToString(),
                AllOf(HasSubstr("the S3 endpoint must"), Not(HasSubstr("password"))));
  }
}

TEST_F(S3StoreTest, ReadsCredentialFilesAsEditorsSaveThem) {
  for (const std::string& saved :
       {std::string("k/+="), std::string("k/+=\n"), std::string(" k/+= \r\n\r\n"),
        std::string("\xEF\xBB\xBFk/+=\r\n"), std::string("\xFF\xFEk\0/\0+\0=\0\r\0\n\0", 14)}) {
    WriteCredential("AWS_SECRET_ACCESS_KEY", saved);
    WriteCredential("AWS_SESSION_TOKEN", "\n");
    const auto credentials = ReadS3Credentials(options_);
    ASSERT_EQ(credentials.status().ToString(), "OK");
    EXPECT_EQ(credentials->secret_key, "k/+=");
    EXPECT_EQ(credentials->session_token, "");
  }
  WriteCredential("ca.crt", "no certificate");
  EXPECT_THAT(ReadS3Credentials(options_).status().message(), HasSubstr("ca.crt"));
  WriteCredential("AWS_SECRET_ACCESS_KEY", "[default]\nhidden\n");
  EXPECT_THAT(ReadS3Credentials(options_).status().message(),
              AllOf(HasSubstr("AWS_SECRET_ACCESS_KEY must be one line"), Not(HasSubstr("hidden"))));
}

TEST_F(S3StoreTest, NeedsBothKeysUnlessAmbientCredentialsAreAllowed) {
  FakeRclone("env >environment");
  SetVariable("AWS_PROFILE", "mine");
  WriteCredential("AWS_ACCESS_KEY_ID", "");
  for (const bool ambient : {false, true}) {
    options_.ambient_credentials = ambient;
    EXPECT_THAT(OpenS3Store("s3://b", options_).status().message(),
                HasSubstr("AWS_ACCESS_KEY_ID is missing or empty"));
  }
  options_.credentials_dir = "";
  ASSERT_TRUE(Open()->List("").ok());
  EXPECT_THAT(Recorded("environment"),
              AllOf(HasSubstr("ENV_AUTH=true\n"), HasSubstr("AWS_PROFILE=mine\n"),
                    HasSubstr("AWS_DEFAULT_REGION=")));
  options_.ambient_credentials = false;
  EXPECT_THAT(OpenS3Store("s3://b", options_).status().message(), HasSubstr("no S3 credentials"));
}

TEST_F(S3StoreTest, PassesKeysOnlyInACleanEnvironmentAndFollowsTheirRotation) {
  FakeRclone("env >environment; echo \"$@\" >arguments");
  SetVariable("RCLONE_DRY_RUN", "true");
  SetVariable("AWS_PROFILE", "mine");
  const auto store = Open();
  ASSERT_TRUE(store->List("").ok());
  EXPECT_THAT(Recorded("arguments"),
              AllOf(HasSubstr("--config=/dev/null"), Not(HasSubstr(S3Server::kSecretKey))));
  EXPECT_THAT(Recorded("environment"),
              AllOf(HasSubstr("ENV_AUTH=false\n"), HasSubstr("AWS_EC2_METADATA_DISABLED=true\n"),
                    HasSubstr(S3Server::kSecretKey), Not(HasSubstr("RCLONE_DRY_RUN")),
                    Not(HasSubstr("AWS_PROFILE"))));
  for (const char* version : {"rotated", ""}) {
    WriteCredential("AWS_SECRET_ACCESS_KEY", version);
    ASSERT_TRUE(store->List("").ok());
    EXPECT_THAT(Recorded("environment"), HasSubstr("SECRET_ACCESS_KEY=rotated\n"));
  }
}

TEST_F(S3StoreTest, RetriesAFewTimesAndKeepsKeysOutOfTheError) {
  FakeRclone(
      "echo >>runs; printf 'bad \\033 %s\\n' \"$RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY\" >&2\n"
      "exit 1");
  options_.patience = {};
  EXPECT_THAT(Open()->List("").status().ToString(),
              AllOf(StartsWith("UNAVAILABLE"), HasSubstr("bad \\x1b ***")));
  EXPECT_EQ(Recorded("runs"), "\n\n\n");
}

TEST_F(S3StoreTest, SaysHowToInstallRclone) {
  options_.program = dir_.path() + "/missing";
  EXPECT_THAT(Open()->List("").status().message(), HasSubstr("apt-get install rclone"));
}

TEST_F(S3StoreTest, AnInterruptEndsRcloneButAllowsCleaningUp) {
  FakeRclone("[ -e started ] && exit 0; touch started; exec sleep 600");
  options_.interrupted = [this] {
    if (!std::filesystem::exists(dir_.path() + "/started")) return OkStatus();
    return Status(Code::kCancelled, Reason::kNone, "stop");
  };
  const auto store = Open();
  EXPECT_EQ(store->Put("a", "x").code(), Code::kCancelled);
  EXPECT_EQ(store->Delete({"a"}).ToString(), "OK");
}

TEST_F(S3StoreTest, DestroyingUploadsEndsRclone) {
  FakeRclone("echo $$ >pid; exec sleep 600");
  const auto store = Open();
  auto uploads = store->StartUploads();
  ASSERT_TRUE(uploads->Add("a", std::string(64u << 20, 'x')).ok());
  ASSERT_TRUE(uploads->Add("b", "x").ok());
  ASSERT_TRUE(BecomesTrue([this] { return Recorded("pid").ends_with('\n'); }));
  uploads.reset();
  EXPECT_FALSE(std::filesystem::exists("/proc/" + std::to_string(std::stoi(Recorded("pid")))));
}

TEST_F(RealS3Store, AWrongKeyIsNeitherMissingNorEmpty) {
  ASSERT_NO_FATAL_FAILURE(server_.Start());
  WriteCredential("AWS_SECRET_ACCESS_KEY", "wrong");
  EXPECT_THAT(Failures(*Open()), Each(StartsWith("PERMISSION_DENIED")));
}

TEST_F(RealS3Store, AnOutageIsNeitherMissingNorEmpty) {
  options_.patience = {};
  EXPECT_THAT(Failures(*Open()),
              Each(AllOf(StartsWith("UNAVAILABLE"), HasSubstr("connection refused"))));
}

TEST_F(RealS3Store, ContinuesWhenTheServerIsBack) {
  int retries = 0;
  options_.on_retry = [&](const Status&) {
    if (++retries == 1) server_.Start();
  };
  const auto store = Open();
  ASSERT_EQ(store->Put("a", "x").ToString(), "OK");
  EXPECT_EQ(retries, 1);
  EXPECT_TRUE(std::filesystem::exists(server_.bucket_dir() + "/prefix/a"));
}

TEST_F(RealS3Store, DoesNotCreateAMissingBucket) {
  ASSERT_NO_FATAL_FAILURE(server_.Start());
  const auto store = Open("s3://other/prefix");
  const auto missing = AllOf(StartsWith("NOT_FOUND"), HasSubstr("the bucket does not exist"));
  EXPECT_THAT(store->Put("a", "x").ToString(), missing);
  EXPECT_THAT(store->List("").status().ToString(), missing);
}

TEST_F(RealS3Store, NamesAWrongRegion) {
  ASSERT_NO_FATAL_FAILURE(server_.Start());
  options_.region = "eu-west-1";
  EXPECT_THAT(Open()->List("").status().message(), HasSubstr("another region"));
}

TEST_F(RealS3Store, TrustsTheCertificateInTheCredentials) {
  const std::string certificate = dir_.path() + "/tls.crt";
  const std::string key = dir_.path() + "/tls.key";
  S3Server server({"--cert", certificate, "--key", key});
  ChildProcess openssl(
      {.command = {"openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=s3",
                   "-addext", "subjectAltName=IP:" + server.host(), "-keyout", key, "-out",
                   certificate}});
  ASSERT_EQ(openssl.Wait(std::chrono::minutes(1)).exit_code, 0);
  ASSERT_NO_FATAL_FAILURE(server.Start());
  options_.endpoint = "https://" + server.address();
  EXPECT_THAT(Open()->List("").status().message(), HasSubstr("add ca.crt"));
  WriteCredential("ca.crt", "\xEF\xBB\xBF" + Recorded("tls.crt"));
  EXPECT_EQ(Open()->Put("a", "x").ToString(), "OK");
}

}  // namespace
}  // namespace etalon::backup
