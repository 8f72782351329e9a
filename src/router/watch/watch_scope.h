// What a watcher selects, its token, and the topology by which it reads
// (docs/internals/change-feed.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "etalon/api/v1/store.pb.h"
#include "etalon/v1/router.pb.h"

namespace etalon::router {

std::string SealWatchToken(const v1::WatchPosition& position);
// INVALID_ARGUMENT if the token is damaged or truncated.
Result<v1::WatchPosition> OpenWatchToken(std::string_view token);

class WatchScope {
 public:
  static constexpr std::uint32_t kMaxParts = 64;

  // INVALID_ARGUMENT for an invalid request, or a token that is damaged or of another selection.
  static Result<WatchScope> Create(const api::v1::WatchRequest& request);

  // Takes the result of a topology step. It returns false, and changes nothing, if the topology is
  // older than the token. Fails if the request does not suit the collection.
  Result<bool> SetTopology(v1::WatchStepResult result);

  bool by_key() const { return step_.has_target(); }
  bool all_spaces() const { return step_.spaces().empty(); }
  const std::string& consumer() const { return consumer_; }
  // The content of the request's token. It has no collection if there was none.
  const v1::WatchPosition& resumed() const { return resumed_; }
  // A request to the node for a step without a body.
  v1::ClientRequest NewStep(std::uint64_t id) const;
  // What the caller's grants must allow. It is never sent.
  v1::ClientRequest Permit() const;
  v1::ClientRequest NewTopologyStep(std::uint64_t id, std::uint64_t min_version) const;
  std::size_t HeldBytes() const { return held_bytes_; }

  // ---- These need a topology. ----
  const v1::Topology& topology() const { return topology_; }
  const v1::JournalFilter& filter() const { return filter_; }
  bool IsRemoved(ShardUid shard) const;
  std::string ShardName(ShardUid shard) const;
  // The number of removed shards that may have had changes.
  std::uint32_t RemovedShards() const;
  // A position in this topology, without cursors.
  v1::WatchPosition NewPosition() const;
  // Appends the selected events of a page to a serialized WatchResponse. An erase grows with the
  // number of spaces, so the page is made to end with the entry that reaches `max_bytes`.
  // CURSOR_EXPIRED if one entry is too large for a message. An error leaves `response` unusable.
  Status AppendEvents(v1::JournalResponse* page, std::size_t max_bytes,
                      std::string* response) const;

 private:
  WatchScope() = default;
  Status SelectSpaces(const v1::Topology& topology);
  // Returns a ChangeEvent without its time. It is incomplete if it exceeds `max_bytes`.
  std::string SerializeChanges(v1::JournalEvent& event, std::size_t max_bytes) const;

  v1::WatchStep step_;
  std::string consumer_;
  std::uint32_t checksum_ = 0;
  v1::WatchPosition resumed_;
  v1::Topology topology_;
  v1::JournalFilter filter_;
  std::map<std::uint32_t, std::string> spaces_;  // The selected ones, by number.
  std::string sharding_key_;                     // As journals store it.
  std::size_t held_bytes_ = 0;
};

}  // namespace etalon::router
