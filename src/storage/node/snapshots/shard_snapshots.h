// The snapshots of one replica: chooses between files and the record stream, and gives Raft the
// sources and sinks of either kind. Core executor only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/node/snapshots/snapshot_context.h"
#include "storage/node/snapshots/snapshot_exporter.h"
#include "storage/node/snapshots/snapshot_importer.h"

namespace etalon::storage {

class ShardSnapshots {
 public:
  explicit ShardSnapshots(const SnapshotContext& context)
      : context_(context), exporter_(context), importer_(context) {}

  // These two are as in consensus::Replica::Owner. `tables_visible` tells whether a read of the
  // store sees the tables of all applied entries.
  std::unique_ptr<consensus::SnapshotSource> StartSnapshot(MemberId to, bool tables_visible,
                                                           consensus::Snapshot* meta);
  std::unique_ptr<consensus::SnapshotSink> StartRestore(const consensus::Snapshot& meta);
  // Returns the state machine of the fresh generation, which was loaded while the sink finished.
  // The sink must still exist.
  std::unique_ptr<bucket::StateMachine> OnRestored();

  // Ignores the payloads that are not about file snapshots.
  void OnPayload(MemberId from, bool from_leader, std::string_view payload);
  void OnMemberApplied(MemberId member, LogIndex index) {
    exporter_.OnMemberApplied(member, index);
  }
  void OnTick(bool caught_up, bool disk_full);

  // On the leader: why members cannot receive the snapshot that they need, or empty.
  std::string Blocked() const;
  // On a follower: the free space that its blocked snapshot needs, or 0.
  std::uint64_t NeededBytes() const { return importer_.needed_bytes(); }

 private:
  const SnapshotContext context_;
  SnapshotExporter exporter_;
  SnapshotImporter importer_;
  // Held by the sink that Raft is using. The importer leaves the fresh generation alone meanwhile.
  std::weak_ptr<std::unique_ptr<bucket::StateMachine>> restoring_;
};

}  // namespace etalon::storage
