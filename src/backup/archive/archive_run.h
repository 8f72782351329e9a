// Extends one chain of seals, for as long as nothing fails and no other archiver does.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "backup/archive/archiver.h"
#include "backup/archive/leader_marks.h"
#include "backup/archive/seal_writer.h"
#include "backup/format/archive_files.h"
#include "backup/journal/journal_reader.h"
#include "backup/journal/journal_replicas.h"
#include "backup/shard_finder.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

// Threads: one at a time.
class ArchiveRun {
 public:
  struct Context {
    Storages& storages;
    ShardFinder& finder;  // It has a topology.
    JournalReplicas& replicas;
    ObjectStore& store;
    Runtime& runtime;
    const ArchiveOptions& options;
  };

  // What `context` refers to must outlive it.
  explicit ArchiveRun(const Context& context);

  // Finds the newest readable seal. It must succeed before SealInterval is called.
  Status Open();
  // Reads until `seal_at`, catches up with the leaders, and stores a seal. After a failure, a
  // further call is allowed only if can_continue(). ABORTED if another archiver has taken over.
  Status SealInterval(SteadyTime seal_at);

  bool can_continue() const { return unstored_.has_value(); }
  // The seal that the next one continues. It is empty if there is none.
  const v1::Seal& last() const { return last_; }
  // What the last seal lacks, or why its window has ended. Empty if all is well.
  const std::string& problem() const { return problem_; }
  // Whether the next seal is due at once.
  bool is_hurried() const { return hurried_; }

 private:
  Result<v1::Seal> BeginWindow();
  Result<v1::Seal> ContinueWindow(SteadyTime seal_at);
  Status ReadInterval(SteadyTime seal_at);
  Result<std::map<ShardUid, std::uint64_t>> AskLeaders();
  Status AddFunctions(v1::Seal* seal);
  Status Store();
  void Confirm();
  bool IsFull() const { return writer_->segments() >= context_.options.segments_per_seal; }

  const Context context_;
  const ArchiveLayout layout_;
  const JournalReader::Sink sink_;
  SealName head_;  // As last listed. It differs from that of `last_` if the head is damaged.
  std::uint64_t last_id_ = 0;
  v1::Seal last_;
  std::unique_ptr<JournalReader> reader_;  // Null if a window must begin.
  LeaderMarks marks_;
  std::optional<std::uint64_t> functions_version_;  // Of the last seal that this run gave them.
  std::optional<SealWriter> writer_;
  std::optional<v1::Seal> unstored_;  // Its segments are durable.
  bool may_be_stored_ = false;
  std::string problem_;
  bool hurried_ = false;
};

}  // namespace etalon::backup
