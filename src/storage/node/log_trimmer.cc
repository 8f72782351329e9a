#include "storage/node/log_trimmer.h"

#include <utility>

namespace etalon::storage {

std::string LogTrimmer::Remove(std::uint32_t segment) {
  log::SegmentedLog& log = node_.log;
  if (!log.Holds(segment)) return "";
  // Until a received snapshot is the current generation, only the log's first record names it.
  if (node_.stores.Fresh() != nullptr) return "the installation of a new store";
  log.Seal(segment);
  const LogIndex last = log.LastUpTo(segment);
  const LogIndex applied = replica_.raft().AppliedBy(node_.identity.member).value_or(LogIndex());
  if (applied < last) return "its log to be applied";
  if (checkpointer_.index() < last) {
    if (node_.Now() >= next_checkpoint_at_) {
      next_checkpoint_at_ = node_.Now() + Checkpointer::kHealEvery;
      checkpointer_.OnApplied(node_.options.checkpoint_bytes);  // This makes a checkpoint due.
    }
    return "a checkpoint";
  }
  // The member would otherwise have to copy the whole shard. LogRetention limits this wait.
  if (replica_.raft().NeededAfter() < last) return "a member that is behind and needs its log";
  log.TrimSegments(segment);
  return "the removal of log segments";
}

void LogTrimmer::OnTick() {
  const std::uint32_t damaged = node_.log.DamagedSegment();
  if (std::exchange(damaged_, damaged) != damaged) {
    if (damaged != 0) {
      node_.stats.Count("damaged_log_segments");
    } else {
      node_.env.log.Info("log_damage_removed");
    }
  }
  if (damaged != 0) Remove(damaged);
}

}  // namespace etalon::storage
