// A simulated collection with a backup location, for tests.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "backup/create/create.h"
#include "backup/testing/memory_object_store.h"
#include "sim/backup/program.h"

namespace etalon::sim {

struct BackupWorld {
  explicit BackupWorld(const ClusterOptions& options = {},
                       const std::vector<v1::Space>& more_spaces = {})
      : cluster(world, options) {
    for (const v1::Space& space : more_spaces) *cluster.mutable_topology().add_spaces() = space;
    EXPECT_TRUE(cluster.Start(std::chrono::seconds(30)) &&
                cluster.FormShards(std::chrono::seconds(30)));
    EXPECT_TRUE(options.restore || cluster.Complete(std::chrono::seconds(30)));
  }

  void Put(std::uint32_t routing_value, const std::string& key, const std::string& value,
           const v1::RequestId& id = {}, const std::string& space = "rows") {
    v1::PutArgs put;
    put.set_space(space);
    put.set_key(key);
    put.set_value(value);
    v1::ClientRequest request;
    request.mutable_call()->mutable_target()->set_routing_value(routing_value);
    request.mutable_call()->set_function("put");
    request.mutable_call()->set_args(put.SerializeAsString());
    if (id.client() != 0) *request.mutable_call()->mutable_request() = id;
    const auto response = cluster.AskRouter(cluster.AnyRouter(), request, std::chrono::seconds(5));
    ASSERT_TRUE(response && response->call().status().code() == 0);
  }
  Result<backup::Manifest> Create(const backup::CreateOptions& options = {}) {
    return backup::CreateBackup(program, store, program, options);
  }
  // Reads one record of bucket 0 from its leader.
  Result<v1::ReadBucketResponse> ReadPage(std::uint64_t read, std::uint64_t page,
                                          std::uint32_t level = 0) {
    v1::ReplicaInfo leader;
    leader.set_address(cluster.LeaderOf(0).value());
    v1::ReadBucketRequest request;
    request.set_shard(Cluster::Uid(0).value());
    request.mutable_bucket()->set_level(level);
    request.set_read(read);
    request.set_page(page);
    request.set_page_bytes(1);
    return program.ReadBucket(leader, request, std::chrono::seconds(1));
  }

  SimWorld world{29};
  Cluster cluster;
  BackupProgram program{cluster};
  backup::MemoryObjectStore::Objects objects;
  backup::MemoryObjectStore store{objects};
};

}  // namespace etalon::sim
