// The sending end of file snapshots. On the leader it asks a member that needs a snapshot how far
// its copy has come, and exports the store's files if the member has no other source. It serves
// those files even after it has lost leadership or restarted. Core executor only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "env/task_scope.h"
#include "storage/node/snapshots/saved_export.h"
#include "storage/node/snapshots/snapshot_context.h"

namespace etalon::storage {

class SnapshotExporter {
 public:
  enum class Progress : std::uint8_t {
    kPending,
    kCopied,        // The member has the state that *meta describes. Raft may offer it.
    kNeedsRecords,  // Files cannot be used.
  };

  // Reads the disk synchronously to find what an earlier run has exported.
  explicit SnapshotExporter(const SnapshotContext& context);

  // Called on the leader whenever Raft wants a snapshot for the member.
  Progress Poll(MemberId to, consensus::Snapshot* meta);
  // Handles reports, reads and releases.
  void OnMessage(MemberId from, const v1::FileSnapshotMessage& message);
  // The member has applied the log up to `index`.
  void OnMemberApplied(MemberId member, LogIndex index);
  // Removes the exports that are no longer useful. On a full disk, those include idle ones.
  void OnTick(bool disk_full);

  // The members that recently reported that they cannot receive a snapshot, with their reasons.
  std::map<MemberId, std::string> Blocked() const;

 private:
  struct Export {
    std::string name;
    std::string generation;  // The name of its directory among the store's generations.
    v1::FileManifest manifest;
    bool listed = false;  // The manifest has its files.
    std::size_t reads = 0;
    std::optional<SteadyTime> used_at;  // Empty until an export of an earlier run is used.
    TaskScope tasks;
  };
  struct Member {
    std::unique_ptr<Export> files;
    std::optional<consensus::Snapshot> copied;
    bool needs_records = false;
    std::string blocked;
    SteadyTime inquired_at = SteadyTime::min();
    SteadyTime retry_at = SteadyTime::min();
  };

  Export& AddExport(const ExportId& id);
  void OnReport(MemberId from, const std::string& name, const v1::FileReport& report);
  void OnCopy(MemberId from, const std::string& name, const v1::FileReport& report);
  void OnWanted(MemberId from);
  void StartExport(MemberId to);
  void ListExport(MemberId to);
  void OnRead(MemberId from, const std::string& name, const v1::FileRange& range);
  void Fail(MemberId to, const Status& status);
  void Drop(Member& member);
  void SendDiscard(MemberId to, const std::string& name);
  bool LogContinues(LogIndex index) const { return index.Next() >= context_.log.First(); }
  bool IsPolled(const Member& member) const;

  const SnapshotContext context_;
  Random random_;
  const SteadyTime started_at_;
  std::map<MemberId, Member> members_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
