// Applies feeds and the hints in responses to the bucket table, and records the changes as news. It
// does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/peer.pb.h"
#include "router/node/news.h"
#include "router/node/troubles.h"
#include "router/table/directory.h"
#include "router/table/ownership.h"

namespace etalon::router {

// Where a refusal says that the bucket is.
std::optional<Owner> OwnerNamed(const Owner& asked, const Status& status);

class BucketTracker {
 public:
  BucketTracker(Duration doubled_after, PendingNews& news)
      : doubled_after_(doubled_after), news_(news) {}

  // The first call creates the table, and must precede all other methods.
  void SetDirectory(const Directory& directory);

  // Stops at the first invalid bucket. Records news only if it is `wanted`.
  Status ApplyFeed(SteadyTime now, ShardUid shard, const std::vector<v1::FeedMessage>& parts,
                   bool wanted);
  // Host states the contracts of these two.
  bool TakeOwnerHint(SteadyTime now, BucketId bucket, const Owner& asked, const Status& status);
  Status ReachLevel(std::uint32_t level);
  void NoteTrouble(SteadyTime now, RoutingValue value, Reason reason) {
    troubles_.Note(BucketOf(value), reason, now);
  }
  void NoteWritten(RoutingValue value) {
    if (!troubles_.empty()) troubles_.Clear(BucketOf(value));
  }
  // Forgets old troubles. Returns the shards whose lists must be read again.
  std::vector<ShardUid> Housekeep(SteadyTime now);

  BucketId BucketOf(RoutingValue value) const { return {table().level(), table().NumberOf(value)}; }
  const BucketTable& table() const { return ownership_->table(); }
  const Claims& claims() const { return ownership_->claims(); }
  const Troubles& troubles() const { return troubles_; }

 private:
  const Duration doubled_after_;
  PendingNews& news_;
  std::optional<Ownership> ownership_;
  Troubles troubles_;
};

}  // namespace etalon::router
