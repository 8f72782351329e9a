// What the classes that serve calls need from their shard, besides the ReplicaParts.
#pragma once

#include <string>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "env/transport.h"
#include "storage/node/base/proposals.h"

namespace etalon::storage {

class CallHost {
 public:
  virtual ~CallHost() = default;
  // How far this replica may be behind its leader; 0 on a leader with a lease.
  virtual Duration Staleness() const = 0;
  // As transfer::Comparison::Compared.
  virtual std::vector<ShardUid> ComparedShards() const { return {}; }
  virtual void Reply(const CallTicket& ticket, const Status& status, std::string result) = 0;
  // No: so much waits to be sent to that peer that reads for it are put off until Calls::Resume.
  virtual bool MayReply(const NodeName& to) const = 0;
  // Stored functions no longer delay the freeze of any bucket.
  virtual void OnRefsReleased() = 0;
};

}  // namespace etalon::storage
