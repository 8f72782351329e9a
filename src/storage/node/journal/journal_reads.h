// Serves the requests of routers and of the archiver for the change journal
// (docs/internals/change-feed.md). Every request gets one response. Core executor only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/unique_function.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/membership/raft_gate.h"
#include "storage/node/membership/replica_state.h"

namespace etalon::storage {

class JournalReads {
 public:
  static constexpr std::size_t kMaxRequests = 32768;
  static constexpr std::size_t kMaxRunning = 4;
  static constexpr Duration kMaxWait = std::chrono::seconds(10);
  // How long a request may take, besides the time for which it has asked to wait.
  static constexpr Duration kTimeout = std::chrono::seconds(2);
  // A replica that may be further behind than this does not claim to be at the end.
  static constexpr Duration kMaxStaleness = std::chrono::seconds(2);

  // The references must outlive the instance.
  JournalReads(const NodeResources& node, ReplicaState& replica, const RaftGate& gate,
               Proposer& proposer)
      : node_(node), replica_(replica), gate_(gate), proposer_(proposer) {}

  using Done = UniqueFunction<void(Result<v1::JournalResponse>)>;

  // Only while the replica is formed. The second form is Admin.ReadJournal.
  void Handle(const NodeName& from, v1::JournalRequest message);
  void Handle(v1::JournalRequest message, Done done);
  // Adds the archiver's last report.
  void DescribeArchive(v1::JournalInfo* info) const;

  // These two are as in bucket::Observer.
  void OnJournaled(RoutingValue value);
  void OnMarker(const v1::JournalMarker& marker);
  // A group of entries has been applied.
  void OnApplied();
  void OnTick();
  // A snapshot has replaced the state, so waiting requests may have missed changes.
  void OnStateReplaced();

 private:
  using Id = std::uint64_t;
  enum class Stage : std::uint8_t { kConfirming, kBlocked, kQueued, kRunning, kWaiting };
  struct Request {
    NodeName from;
    v1::JournalRequest message;
    Done done;  // If set, it takes the response instead of the router `from`.
    SteadyTime wait_until = {};
    Stage stage = Stage::kQueued;
    bool touched = false;  // Something may have passed its filter since its read began.
    // What was committed when this replica confirmed that it leads.
    std::optional<LogIndex> confirmed = std::nullopt;
  };

  void Add(Request request);
  // Does what the request needs next. Unless `may_read`, a read is only queued.
  void Step(Id id, bool may_read = false);
  Status CheckServes(const v1::JournalRequest& message) const;
  // Returns whether this replica leads and has applied all that any replica has. If not, it has
  // responded or will step the request again.
  bool IsConfirmed(Id id);
  void Start(Id id);
  void ConfirmConsumer(Id id);
  void Read(Id id);
  void OnPage(Id id, Result<v1::JournalResponse> page);
  void Touch(Id id);
  void RunQueued();
  v1::JournalResponse AtHead() const;
  void Respond(Id id, Result<v1::JournalResponse> result);
  void Forget(Id id);
  SendResult Send(Request& request, Result<v1::JournalResponse> result) const;

  const NodeResources node_;
  ReplicaState& replica_;
  const RaftGate& gate_;
  Proposer& proposer_;
  std::map<Id, Request> requests_;
  std::set<std::pair<RoutingValue, Id>> by_value_;  // The reads of one routing value.
  std::set<Id> others_;
  std::deque<Id> queued_;    // It may have requests that have timed out.
  std::set<NodeName> full_;  // The routers whose streams have refused a page since the last tick.
  std::size_t running_ = 0;
  Id last_id_ = 0;
  // The head before the entries that are being applied. No waiting request has missed anything up
  // to it, so none has to read that far.
  v1::JournalCursor quiet_until_;
  std::optional<v1::ArchiveReport> archive_;
  SteadyTime archive_received_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
