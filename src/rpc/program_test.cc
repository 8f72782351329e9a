#include "rpc/program.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>
#include <unistd.h>
#include <zlib.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "rpc/limits.h"

namespace etalon::rpc {
namespace {

// 1,024 shards of 5 replicas, with the longest names of a collection, a namespace and a zone.
v1::Topology LargestTopology() {
  const std::string name(40, 'c');
  v1::Topology topology;
  topology.set_version(1);
  for (int number = 0; number < 1024; ++number) {
    v1::ShardInfo* shard = topology.add_shards();
    shard->set_name(fmt::format("shard-{}", number));
    for (int ordinal = 0; ordinal < 5; ++ordinal) {
      v1::ReplicaInfo* replica = shard->add_replicas();
      replica->set_name(fmt::format("{}-{}-{}", name, shard->name(), ordinal));
      replica->set_address(fmt::format("{}.{}-storages.{}.svc.cluster.local:7100", replica->name(),
                                       name, std::string(63, 'n')));
      replica->set_zone(std::string(63, 'z'));
    }
  }
  return topology;
}

class TopologyFile : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(google::protobuf::util::MessageToJsonString(topology_, &json_).ok());
  }
  void TearDown() override { std::filesystem::remove(path_); }

  void WriteCompressed(const std::string& content) const {
    gzFile file = gzopen(path_.c_str(), "wb");
    ASSERT_NE(file, nullptr);
    EXPECT_GT(gzputs(file, content.c_str()), 0);
    ASSERT_EQ(gzclose(file), Z_OK);
  }
  void ExpectTopology() const {
    const Result<v1::Topology> read = ReadTopologyFile(path_);
    ASSERT_TRUE(read.ok()) << read.status().ToString();
    EXPECT_TRUE(read->SerializeAsString() == topology_.SerializeAsString());
  }

  const std::string path_ = fmt::format("{}topology-{}.json", ::testing::TempDir(), ::getpid());
  const v1::Topology topology_ = LargestTopology();
  std::string json_;
};

TEST_F(TopologyFile, ReadsTheLargestTopology) {
  std::ofstream(path_) << json_;
  ExpectTopology();
  // A leader sends it to its followers as one log entry.
  EXPECT_LT(topology_.ByteSizeLong(), Limits().frame);
}

TEST_F(TopologyFile, ReadsGzip) {
  WriteCompressed(json_);
  ExpectTopology();
}

TEST_F(TopologyFile, RejectsTruncatedGzip) {
  WriteCompressed(json_);
  std::filesystem::resize_file(path_, std::filesystem::file_size(path_) - 4);
  const Status status = ReadTopologyFile(path_).status();
  EXPECT_EQ(status.code(), Code::kInvalidArgument);
  EXPECT_THAT(status.message(), ::testing::HasSubstr(path_));
  EXPECT_THAT(status.message(), ::testing::HasSubstr("gzip"));
}

}  // namespace
}  // namespace etalon::rpc
