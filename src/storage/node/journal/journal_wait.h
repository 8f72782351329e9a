// Lets a purge wait until the change journal has none of the events that it is about.
#pragma once

#include <optional>
#include <string>

#include "common/status.h"
#include "env/read_pool.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/replica_parts.h"

namespace etalon::storage {

// It searches the entries that existed at its construction. At an event, it waits until that is
// trimmed, and then goes on. Core executor only.
class JournalWait {
 public:
  // Without a routing value, every event counts. The references must outlive the instance.
  JournalWait(const ReplicaView& replica, ReadPool& readers, std::optional<RoutingValue> value);

  // Returns what it waits for, or an empty string once no such event is left.
  std::string Poll();

 private:
  void Search();
  void OnPage(const Result<v1::JournalResponse>& page);

  const ReplicaView& replica_;
  ReadPool& readers_;
  const LogIndex up_to_;
  v1::JournalFilter filter_;
  LogIndex searched_;
  LogIndex found_;  // The latest entry that must be trimmed.
  bool searching_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::storage
