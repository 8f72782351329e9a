// The Secrets of one collection as they were last read or written. It is used in passes, and only
// one Read or Write runs at a time.
//
// Threads: everything on the executor. Callbacks that are open when this is destroyed never run.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/logger.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/task_scope.h"
#include "operator/plan/observed.h"
#include "operator/security/secret_store.h"

namespace etalon::controller {

class SecretCache {
 public:
  // Whether anything was tried (Read) or changed (Write).
  using Done = UniqueFunction<void(bool)>;

  // The references outlive this.
  SecretCache(const Clock& clock, Logger& log, SecretStore& store)
      : clock_(clock), log_(log), store_(store) {}

  void BeginPass();
  // Forgets the Secrets that are not in `max_age`, and reads those that are uncertain or older than
  // their limit, each at most once in a pass. After a failure the previous contents stay.
  void Read(const std::map<std::string, Duration>& max_age, Done done);
  // `collection` is for the log.
  void Write(const std::string& collection, std::vector<SecretWrite> writes, Done done);
  void Clear();

  const std::map<std::string, Seen<StoredSecret>>& secrets() const { return secrets_; }
  // False if the last read or write failed. A write may have happened although it failed.
  bool IsCertain(const std::string& name) const { return read_at_.contains(name); }
  // The first one of this pass. Empty: there was none.
  const std::string& failure() const { return failure_; }

 private:
  void ReadOne(const std::string& name, Task done);
  void WriteOne(const std::string& collection, SecretWrite write, Task done);
  void Fail(const std::string& name, const char* verb, const Status& status);

  const Clock& clock_;
  Logger& log_;
  SecretStore& store_;
  std::map<std::string, Seen<StoredSecret>> secrets_;
  std::map<std::string, SteadyTime> read_at_;
  std::set<std::string> read_in_pass_;
  std::string failure_;
  bool wrote_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::controller
