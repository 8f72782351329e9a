// Forced quorum recovery (Admin.Recover): makes this replica the only member of its shard after the
// majority was lost. Core executor only.
//
// The stored header changes first, and names the new term. From then on the shard does not start
// until the log has that term too, also after a crash. It exceeds every term seen anywhere, so that
// transfer IDs stay unique.
#pragma once

#include <cstdint>

#include "common/ids.h"
#include "common/recovery_terms.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {

class ForcedRecovery {
 public:
  using Done = UniqueFunction<void(const Status&)>;

  // If the abandoned members are alive after all, they keep electing leaders of their own. Routers
  // and other shards follow the highest term, so the recovered replica starts far ahead.
  static constexpr std::uint64_t kTermsAhead = kRecoveryTermGap;

  // The state of the running shard.
  struct Consensus {
    Term term;
    LogIndex commit;
    Status majority_lost;  // The result of RaftGate::MajorityIsLost.
  };

  // All arguments must outlive the instance.
  ForcedRecovery(Env& env, const Identity& identity, ReplicaFiles& files, ReplicaFiles::User& user)
      : env_(env), identity_(identity), files_(files), user_(user) {}

  // Requires !running() and an initialized replica. A rejected request changes nothing; any later
  // failure is fatal. `done` is called at most once; if it is not called, User::Fatal is.
  void Start(const v1::RecoverRequest& request, const Consensus& current, Done done);

  // Call before the shard starts. If it returns true, User::StartShard is called again later.
  bool ResumeIfInterrupted();

  bool running() const { return static_cast<bool>(done_); }

 private:
  void TakeOverLog();
  void ReplaceMembers(const consensus::HardState& hard_state);
  void WriteHardState(const consensus::HardState& hard_state);
  void Finish(const Status& status);

  Env& env_;
  const Identity& identity_;
  ReplicaFiles& files_;
  ReplicaFiles::User& user_;
  Done done_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
