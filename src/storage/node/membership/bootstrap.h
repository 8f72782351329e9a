// Initializes a blank disk as one of the first replicas of a shard (Admin.Form).
//
// Bootstrap writes the FORM file, then the log's first record (term 1, index 1), then the first
// store generation. Each step is durable before the next begins, and a restart resumes at the first
// missing one. Core executor only.
#pragma once

#include "common/status.h"
#include "common/unique_function.h"
#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {

class Bootstrap {
 public:
  using Done = UniqueFunction<void(const Status&)>;

  // All arguments must outlive the instance.
  Bootstrap(Env& env, const Identity& identity, ReplicaFiles& files, ReplicaFiles::User& user)
      : env_(env), identity_(identity), files_(files), user_(user) {}

  // Requires !running(). `awaits_state` is true if a shard runs on the files and has no state yet.
  // Repeating a completed request succeeds, with its members in any order. `done` is called at most
  // once; if it is not called, User::Fatal is.
  void Start(v1::FormRequest request, bool awaits_state, Done done);

  // To be called after the files were opened. Returns true if it found an interrupted bootstrap,
  // which now continues and starts the shard when it completes.
  Result<bool> ResumeIfInterrupted();

  bool running() const { return running_; }

 private:
  Status CheckNew(const v1::FormRequest& request, bool awaits_state) const;
  bool LogAllowsBootstrap() const;
  void OnRequestStored(const Status& status);
  void WriteLogBase();
  void CreateStore();
  Status WriteInitialState(store::Store& store) const;
  void Finish(const Status& status);
  void Fail(const Status& status);

  Env& env_;
  const Identity& identity_;
  ReplicaFiles& files_;
  ReplicaFiles::User& user_;
  bool running_ = false;
  v1::FormRequest request_;
  Done done_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
