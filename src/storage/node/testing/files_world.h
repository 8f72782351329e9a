// One replica's files on a simulated disk, with Bootstrap and ForcedRecovery but without a Shard.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>

#include "engine/bucket/meta_codec.h"
#include "engine/bucket/testing/shard.h"
#include "engine/store/memory/memory_store.h"
#include "env/sim/world.h"
#include "storage/node/membership/bootstrap.h"
#include "storage/node/membership/forced_recovery.h"

namespace etalon::storage::testing {

// The part of a replica that a crash destroys.
struct FilesProcess final : ReplicaFiles::User {
  explicit FilesProcess(const Env& node_env) : env(node_env) { EXPECT_TRUE(StartShard().ok()); }

  void StopShard() override { shard_runs = false; }
  Status StartShard() override {
    ETALON_RETURN_IF_ERROR(files.Open());
    ETALON_ASSIGN_OR_RETURN(const bool resumed, bootstrap.ResumeIfInterrupted());
    shard_runs = !resumed && !recovery.ResumeIfInterrupted();
    return OkStatus();
  }
  void Fatal(const Status& status) override { fatal = status; }

  Env env;
  const Identity identity{CollectionId(bucket::testing::kCollection), bucket::testing::kA,
                          "replica-0", MemberId(1)};
  const NodeOptions options = [] {
    NodeOptions small;
    small.log_segment_bytes = 64 << 10;
    return small;
  }();
  Stats stats;
  store::MemoryStoreFactory factory{env.disk};
  ReplicaFiles files{env, options, factory, stats};
  Bootstrap bootstrap{env, identity, files, *this};
  ForcedRecovery recovery{env, identity, files, *this};
  bool shard_runs = false;
  Status fatal;
};

class FilesWorld {
 public:
  explicit FilesWorld(std::uint64_t seed = 1) : sim(seed) {}

  // A valid request with this replica and one other as members.
  static v1::FormRequest TwoMembers() {
    v1::FormRequest request = bucket::testing::TestForm(bucket::testing::kA);
    v1::MemberInfo& other = *request.add_members();
    other.set_member(2);
    other.set_name("replica-1");
    return request;
  }

  // A callback for Start, whose result Await returns.
  UniqueFunction<void(const Status&)> Done() {
    result_.reset();
    return [this](const Status& status) { result_ = status; };
  }
  bool finished() const { return result_.has_value(); }
  Status Await() {
    sim.RunUntil([this] { return finished(); }, std::chrono::seconds(10));
    return result_.value_or(Internal("the operation did not finish"));
  }
  Status Form(const v1::FormRequest& request) {
    process->bootstrap.Start(request, process->files.stores().Current() == nullptr, Done());
    return Await();
  }

  // Cuts the power, starts again and lets the new process finish what it resumed.
  void Restart() {
    process.reset();
    sim.Crash("n");
    process = std::make_unique<FilesProcess>(sim.Restart("n"));
    sim.RunFor(std::chrono::seconds(10));
  }

  // Empty if the replica has no state.
  v1::StateHeader StoredHeader() const {
    v1::StateHeader header;
    if (const store::Store* store = process->files.stores().Current()) {
      EXPECT_TRUE(header.ParseFromString(store->Get(bucket::HeaderKey()).value().value_or("")));
    }
    return header;
  }

  sim::SimWorld sim;
  std::unique_ptr<FilesProcess> process = std::make_unique<FilesProcess>(sim.AddNode("n"));

 private:
  std::optional<Status> result_;
};

}  // namespace etalon::storage::testing
