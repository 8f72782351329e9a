// Removes directories one file at a time. The disk runs its jobs in order, so the log's syncs wait
// for at most one unlink, however large the directory is. Core executor only.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "env/disk.h"
#include "env/task_scope.h"

namespace etalon::store {

// Failures are ignored, and the destructor abandons the rest: owners look for leftovers at start.
class TreeRemover {
 public:
  explicit TreeRemover(Disk& disk) : disk_(disk) {}

  void Remove(std::string dir);
  // No disk job that is submitted after this call is followed by a removal in `dir`.
  void Cancel(const std::string& dir);

 private:
  void Start();
  void RemoveNext(std::vector<std::string> files);

  Disk& disk_;
  std::deque<std::string> dirs_;  // The first is being removed.
  TaskScope tasks_;               // The completions for the first directory.
};

}  // namespace etalon::store
