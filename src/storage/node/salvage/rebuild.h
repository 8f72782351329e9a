// Rebuilds a damaged store from what its replica and the other members can still read
// (Admin.Rebuild, docs/internals/damage.md). It copies all keys as of one committed entry into a
// fresh generation, and restarts the shard on that. Until then the old store is unchanged. Core
// executor only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/replica_files.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/salvage/joint_read.h"
#include "storage/node/salvage/salvage_source.h"

namespace etalon::storage {

class Rebuild {
 public:
  // All arguments must outlive the instance.
  Rebuild(Env& env, const NodeOptions& options, const Identity& identity, ReplicaFiles& files,
          ReplicaFiles::User& user, ShardHost& host)
      : env_(env),
        options_(options),
        identity_(identity),
        files_(files),
        user_(user),
        host_(host) {}

  // Does nothing if a rebuild is running. The replica has its state. It and its source must live
  // until the rebuild ends or Abort is called.
  void Start(ReplicaState& replica, SalvageSource& source);
  // Call before the shard is stopped. It has no effect while switching().
  void Abort();
  // A member's response, whose sender has been checked.
  void OnResponse(const v1::SalvageMessage& message);

  // Whether it has stopped the shard. User::StartShard must then keep the stores open.
  bool switching() const { return switching_; }
  // Nullopt before the first Start.
  std::optional<v1::RebuildState> Describe() const;

 private:
  // What lasts as long as the copy.
  struct Run {
    Run(ReplicaState& base, Env& env, ShardUid shard, std::uint32_t page_bytes)
        : replica(base), read(env, shard, page_bytes) {}

    ReplicaState& replica;
    JointRead read;
    std::vector<JointRead::Position> candidates;  // The entries yet to be tried, ascending.
    JointRead::Position as_of;
    std::string generation;
    Status first_failure;
    TaskScope tasks;
  };

  Status CheckSpace() const;
  void AddMembers(SalvageSource& source);
  void Tick();
  void CatchUp(SteadyTime until);
  void OnPinned();
  void BeginCopy();
  void ReadPage();
  void WritePage(JointRead::Page page, SteadyTime deadline);
  void OnUnreadable(const Status& status);
  void CheckCopy();
  void Switch();
  // Null, after a call of Fail, if a snapshot has taken its place.
  store::Store* FreshOrFail();
  void Fail(const Status& status);
  void End(const Status& status);

  Env& env_;
  const NodeOptions& options_;
  const Identity& identity_;
  ReplicaFiles& files_;
  ReplicaFiles::User& user_;
  ShardHost& host_;
  std::unique_ptr<Run> run_;
  bool switching_ = false;
  std::optional<v1::RebuildState> state_;
  SteadyTime ended_at_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
