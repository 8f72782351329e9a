// How both platforms change a collection's manifest.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "ctl/kubernetes/testing/fake_kubectl.h"
#include "ctl/platform.h"
#include "env/posix/testing/temp_dir.h"
#include "operator/manifest/abandon.h"

namespace etalon::ctl {
namespace {

Status EditAbandoned(Platform& platform, std::uint64_t uid, bool abandoned) {
  const auto edit = [&](const std::string& value) {
    return controller::WithAbandoned(value, ShardUid(uid), abandoned);
  };
  return platform.EditAnnotation(controller::kAbandonAnnotation, edit).status();
}

TEST(PlatformEdit, LocalChangesMustLeaveAnAcceptableManifest) {
  const TempDir dir;
  const std::string manifest = dir.path() + "/collection.yaml";
  std::ofstream(dir.path() + "/endpoints.json") << "{}";
  const auto platform = OpenLocalPlatform(dir.path()).value();
  const auto write = [&](const std::string& fields) {
    std::ofstream(manifest)
        << "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\n"
           "metadata: {name: a}\n"
           "spec: {version: 0.3.0, shardBy: {field: f, type: Int64, hash: Crc32}, "
        << fields << "}\n";
  };
  const auto accept = [&] {
    std::filesystem::copy_file(manifest, dir.path() + "/accepted.yaml",
                               std::filesystem::copy_options::overwrite_existing);
    return platform->Spec().value();
  };
  write("shardNum: 0");
  ASSERT_TRUE(platform->SetShardNum(2).ok()) << "the edit corrects the only error";
  for (const std::uint64_t uid : {2, 1, 2}) ASSERT_TRUE(EditAbandoned(*platform, uid, true).ok());
  EXPECT_THAT(accept().abandon, testing::ElementsAre(ShardUid(1), ShardUid(2)));
  for (const std::uint64_t uid : {2, 1, 2}) ASSERT_TRUE(EditAbandoned(*platform, uid, false).ok());
  EXPECT_THAT(accept().abandon, testing::IsEmpty());

  for (const std::string field : {"paused", "bucketCount"}) {
    write("shardNum: 2, " + field + ": 7");
    EXPECT_THAT(platform->SetShardNum(3).status().message(),
                testing::HasSubstr(":4: spec." + field));
    EXPECT_EQ(EditAbandoned(*platform, 1, true).reason(), Reason::kInvalidCfg);
  }
  EXPECT_EQ(accept().shard_num, 2U);
}

TEST(PlatformEdit, KubernetesRetriesAConflictAndKeepsOtherShards) {
  const FakeKubectl fake;
  fake.Write("output", R"({"metadata": {"resourceVersion": "7",
      "annotations": {"etalon.dev/abandon": "0000000000000002"}}})");
  const auto platform =
      OpenKubernetesPlatform({.collection = "a", .program = fake.program()}).value();
  fake.Write("patch.error", "Error from server (Conflict): the object has been modified");
  ASSERT_TRUE(EditAbandoned(*platform, 1, true).ok());
  ASSERT_TRUE(EditAbandoned(*platform, 2, true).ok());
  ASSERT_TRUE(EditAbandoned(*platform, 2, false).ok());
  const auto both =
      testing::HasSubstr(R"("0000000000000001,0000000000000002"},"resourceVersion":"7")");
  EXPECT_THAT(fake.Calls("patch"), testing::ElementsAre(both, both, testing::HasSubstr(":null}")));
  fake.Write("patch.error", "Error from server (Forbidden)");
  EXPECT_EQ(EditAbandoned(*platform, 1, true).code(), Code::kPermissionDenied);
}

TEST(PlatformEdit, KubernetesDoesNotChangeARejectedSpec) {
  const FakeKubectl fake;
  fake.Write("output", R"({"status": {"conditions":
      [{"type": "Ready", "reason": "InvalidSpec", "message": "the cause"}]}})");
  const auto platform =
      OpenKubernetesPlatform({.collection = "a", .program = fake.program()}).value();
  EXPECT_THAT(platform->SetShardNum(2).status().message(), testing::EndsWith("the cause"));
  EXPECT_EQ(EditAbandoned(*platform, 1, true).reason(), Reason::kInvalidCfg);
  EXPECT_EQ(fake.Calls(), fake.Calls("get"));
}

}  // namespace
}  // namespace etalon::ctl
