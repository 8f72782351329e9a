// Connects the table files of transfers to one replica (docs/internals/tables.md). It keeps one
// rule: an entry that names a file enters the log only if this replica holds that file durably.
// Core executor only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "engine/consensus/consensus.h"
#include "engine/log/log.h"
#include "engine/transfer/driver.h"
#include "storage/node/base/checkpointer.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/stats.h"
#include "storage/node/membership/peer_liveness.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/tables/table_intake.h"

namespace etalon::storage {

class ShardTables {
 public:
  // The references must outlive the instance.
  ShardTables(const NodeResources& node, const ReplicaState& replica, const PeerLiveness& liveness,
              Checkpointer& checkpointer);

  Status Open();
  // The arguments must live until the next call.
  Status SetStore(const bucket::StateMachine& state, store::Store& store,
                  transfer::Driver& transfers);
  IngestOrder& order() { return *order_; }  // Only after SetStore.

  // ---- The rule. ----
  // False if a Raft message must be dropped. The missing files are then copied from its sender.
  bool MayStep(const NodeName& from, std::string_view payload, const consensus::RaftStatus& raft);
  // A leader calls this before it proposes the command, and again with the index of its entry.
  bool KeepFileOf(const std::optional<v1::TableFile>& table, LogIndex index = LogIndex()) {
    return !table || files_.Keep(table->id(), index);
  }

  // ---- Transfer messages, on the leader. ----
  // Takes a table chunk, and passes it to the transfer driver when it is ready for the log.
  void Stage(const NodeName& from, v1::TransferMessage message);
  // Completes a Progress, and sends it once the transfer's tables are visible. The source then
  // neither outruns the store nor freezes while the last chunk would have to wait.
  void SendProgress(const NodeName& to, v1::TransferMessage message);
  // As in v1::ChunkMessage.
  bool rarely_read() const { return rarely_read_; }
  // Books a chunk that is sent or received, unless it is a table, whose parts are booked instead.
  void OnRecords(const v1::Chunk& chunk) {
    if (!chunk.table()) context_.budget.Spend(chunk.payload().size());
  }

  // ---- Restores, on the leader. ----
  const transfer::TableOptions& options() const { return context_.options; }
  // The format of the tables that all members can take, or 0.
  std::uint32_t AcceptedFormat() const;
  // Calls `done` when the table is ready for the log. One table may wait at a time.
  void StageRestored(transfer::OutgoingTable table, Disk::Done done);

  void OnMessage(const NodeName& from, v1::TableMessage message);
  void OnTick(LogIndex needed_after, std::uint64_t budget, bool serves_calls);
  // The text of an alert if the log cannot go on because a file does not fit, or else empty.
  std::string Blocked() const;

 private:
  void OnRead(const NodeName& from, std::uint64_t id, const v1::TableRange& range);
  void OnStageRequest(const NodeName& from, const v1::TableFile& table, std::uint64_t rate);
  void OnFetched(const v1::LoggedTable& logged, const NodeName& from, const Status& status);
  void OnUnavailable(const v1::LoggedTable& logged);
  bool NeedsSnapshotForSpace() const;
  bool MustApply(const v1::LoggedTable& logged);
  void Advance();
  void NoteTableVoters();
  void MeasureReads();

  const TableContext context_;
  const NodeOptions& node_options_;
  const MemberId self_;
  log::SegmentedLog& log_;
  const PeerLiveness& liveness_;
  Stats& stats_;
  ShardHost& host_;
  const ReplicaState& replica_;
  Checkpointer& checkpointer_;
  TableFiles files_{context_};
  TableFetcher fetcher_;
  TableIntake intake_{context_, node_options_.replica, files_, fetcher_};
  const bucket::StateMachine* state_ = nullptr;
  transfer::Driver* transfers_ = nullptr;
  std::unique_ptr<IngestOrder> order_;
  std::map<TransferId, std::pair<NodeName, v1::NodeMessage>> progress_;  // The latest of each.
  // The voters when a table last arrived. The leader at that time knew their kind of store, which a
  // new leader cannot learn from one that is absent.
  std::set<MemberId> table_voters_;
  // The files of entries have not fitted between these times. The second is up to 5 s ahead.
  SteadyTime blocked_since_;
  SteadyTime blocked_until_ = SteadyTime::min();
  SteadyTime reads_measured_at_ = context_.Now();
  std::uint64_t measured_reads_ = stats_.reads;
  bool rarely_read_ = false;
};

}  // namespace etalon::storage
