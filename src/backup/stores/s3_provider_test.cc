// The real rclone against a proxy that imitates other stores.
#include "backup/stores/s3_provider.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/stores/open_store.h"
#include "backup/stores/testing/s3_proxy.h"
#include "backup/stores/testing/s3_server.h"

namespace etalon::backup {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class RealS3Provider : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(server_.Start());
    options_.endpoint = proxy_.endpoint();
    options_.on_retry = [](const Status& why) { ADD_FAILURE() << "retried " << why.ToString(); };
  }

  Result<std::unique_ptr<ObjectStore>> Open() const {
    return OpenStore("s3://backups/p", options_, /*create=*/false);
  }

  // Lists, writes, reads and deletes.
  Status RoundTrip(int objects = 1) const {
    ETALON_ASSIGN_OR_RETURN(const auto store, Open());
    const auto uploads = store->StartUploads();
    std::vector<std::string> paths;
    for (int i = 0; i < objects; ++i) {
      ETALON_RETURN_IF_ERROR(uploads->Add(paths.emplace_back(std::to_string(i)), "x"));
    }
    ETALON_RETURN_IF_ERROR(uploads->Finish());
    ETALON_ASSIGN_OR_RETURN(const std::string read, store->Get("0", 1));
    EXPECT_EQ(read, "x");
    ETALON_RETURN_IF_ERROR(store->Delete(paths));
    EXPECT_FALSE(std::filesystem::exists(server_.bucket_dir() + "/p/0"));
    return OkStatus();
  }

  // This sends no request to the endpoint.
  std::string Resolved(const std::string& provider, const std::string& endpoint) const {
    S3Options options = options_;
    options.provider = provider;
    options.endpoint = endpoint;
    const Result<S3Options> resolved = ResolveS3Provider(options, {});
    if (!resolved.ok()) return resolved.status().ToString();
    return resolved->provider + " " + resolved->endpoint;
  }

  S3Server server_;
  S3Proxy proxy_{server_};
  S3Options options_ = server_.options();
};

TEST_F(RealS3Provider, IsValidatedAndDefaultsByEndpoint) {
  EXPECT_EQ(Resolved("", ""), "AWS ");
  EXPECT_THAT(Resolved("", "https://Storage.googleapis.com:443/"), StartsWith("GCS "));
  EXPECT_THAT(Resolved("", "https://storage.googleapis.com.invalid"), StartsWith("Other "));
  EXPECT_THAT(Resolved("Other", "https://storage.googleapis.com"), StartsWith("Other "));
  EXPECT_EQ(Resolved("gcs", ""), "GCS https://storage.googleapis.com");
  EXPECT_THAT(Resolved("MinIO", ""), HasSubstr("provider Minio needs an endpoint"));
  EXPECT_THAT(Resolved("Google", proxy_.endpoint()),
              AllOf(StartsWith("INVALID_ARGUMENT"), HasSubstr("'Google'"), HasSubstr(", GCS, ")));
  EXPECT_THAT(OpenStore("bucket/prefix", {.provider = "GCS"}, false).status().message(),
              HasSubstr("does not start with s3://"));
}

TEST_F(RealS3Provider, GcsToleratesAnAlteredAcceptEncoding) {
  proxy_.Enable("alter-accept-encoding");
  EXPECT_THAT(RoundTrip().ToString(),
              AllOf(StartsWith("PERMISSION_DENIED"), HasSubstr("provider")));
  options_.provider = "GCS";
  EXPECT_EQ(RoundTrip().ToString(), "OK");
}

TEST_F(RealS3Provider, SendsNoAclAndDeletesInParallel) {
  proxy_.Enable("reject-acl");
  proxy_.Enable("gather-deletes");
  EXPECT_EQ(RoundTrip(16).ToString(), "OK");
}

TEST_F(RealS3Provider, AnUploadOutlastsAnOutage) {
  int retries = 0;
  options_.patience = std::chrono::minutes(5);
  options_.on_retry = [&](const Status& why) {
    EXPECT_THAT(why.message(), HasSubstr("503"));
    ++retries;
    proxy_.Disable("outage");
  };
  const auto store = Open();
  ASSERT_EQ(store.status().ToString(), "OK");
  proxy_.Enable("outage");
  EXPECT_EQ((*store)->Put("a", "x").ToString(), "OK");
  EXPECT_EQ(retries, 1);
  EXPECT_TRUE(std::filesystem::exists(server_.bucket_dir() + "/p/a"));
}

TEST_F(RealS3Provider, DebiansRcloneWorksOrSaysWhyNot) {
  options_.program = "/usr/bin/rclone";
  ChildProcess version({.command = {options_.program, "version"}});
  if (!version.Wait(std::chrono::minutes(1)).out.starts_with("rclone v1.60.")) {
    GTEST_SKIP() << options_.program << " is not version 1.60";
  }
  proxy_.Enable("gather-deletes");
  EXPECT_EQ(RoundTrip(16).ToString(), "OK");
  proxy_.Enable("reject-acl");
  EXPECT_THAT(RoundTrip().ToString(),
              AllOf(StartsWith("FAILED_PRECONDITION"), HasSubstr("rclone 1.61")));
  options_.provider = "GCS";
  EXPECT_THAT(RoundTrip().ToString(),
              AllOf(StartsWith("FAILED_PRECONDITION"), HasSubstr("too old")));
}

}  // namespace
}  // namespace etalon::backup
