// For tests: a collection whose first shard is written to directly.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "proto/wire.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {

class CatchUpFixture : public ::testing::Test {
 protected:
  static constexpr Duration kPatience = std::chrono::seconds(60);

  void Form() {
    cluster_.emplace(world_, options_);
    ASSERT_TRUE(cluster_->Form(kPatience));
  }
  const storage::Shard& ShardOf(const NodeName& name) { return *cluster_->storage(name)->shard(); }
  NodeName Leader() {
    EXPECT_TRUE(world_.RunUntil([&] { return cluster_->LeaderOf(0).has_value(); }, kPatience));
    return cluster_->LeaderOf(0).value_or(cluster_->StoragesOf(0).front());
  }
  NodeName Follower(const NodeName& except = "") {
    const NodeName leader = Leader();
    return *std::ranges::find_if(cluster_->StoragesOf(0), [&](const NodeName& name) {
      return name != leader && name != except;
    });
  }

  Status Call(const std::string& function, const std::string& args) {
    v1::Call call;
    call.set_function(function);
    call.set_routing_value(0);
    call.set_args(args);
    const auto reply = cluster_->CallStorage(Leader(), call, kPatience);
    return reply ? FromProto(reply->status()) : Internal("no response");
  }
  Status Put(const std::string& key, std::size_t bytes) {
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key(key);
    args.set_value(std::string(bytes, 'v'));
    return Call("put", args.SerializeAsString());
  }
  // Overwrites one key, which grows the log and not the store.
  void WriteLog(std::size_t bytes) {
    constexpr std::size_t kValueBytes = 8000;
    for (std::size_t written = 0; written < bytes; written += kValueBytes) {
      const Status status = Put("key", kValueBytes);
      ASSERT_TRUE(status.ok()) << status.ToString();
      world_.RunFor(std::chrono::milliseconds(2));
    }
  }
  bool CatchesUp(const NodeName& name) {
    const LogIndex index = ShardOf(Leader()).state().applied_index();
    return world_.RunUntil([&] { return ShardOf(name).state().applied_index() >= index; },
                           kPatience);
  }
  std::size_t CountFiles(const NodeName& name, const std::string& part) {
    return static_cast<std::size_t>(std::ranges::count_if(
        world_.disk(name).Files(),
        [&](const std::string& path) { return path.find(part) != std::string::npos; }));
  }

  SimWorld world_{41};
  ClusterOptions options_{.shards = 1, .routers = 1, .shards_with_buckets = 1};
  std::optional<Cluster> cluster_;
};

}  // namespace etalon::sim
