// The entries that follow a store in a log that may be damaged. It only reads the disk, and keeps
// in memory only the entries of other replicas. Core executor only: its calls wait for the disk.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/consensus/types.h"
#include "engine/log/format.h"
#include "env/disk.h"

namespace etalon::storage {

class StoredLog final : public consensus::Log {
 public:
  // The memory for the entries of other replicas.
  static constexpr std::uint64_t kMaxBorrowedBytes = 256U << 20U;

  // It is empty, and begins after the last entry that the store has applied.
  StoredLog(Disk& disk, LogIndex applied, Term term) : disk_(disk), base_(applied), term_(term) {}

  // Adds the entries that continue the store without a gap. It fails only with NEWER_FORMAT.
  Status Scan();
  // Adds entries that follow Last() in another replica's log, until those on the disk can follow
  // again, and then these. It fails with NEWER_FORMAT, or with LOG_TOO_SHORT once their memory is
  // used up.
  Status Extend(std::span<const consensus::Entry> entries);

  // Why the log may have had later entries. Empty if it had none.
  const std::string& lost_end() const { return lost_end_; }
  LogIndex commit() const { return commit_; }
  // The generation of a received snapshot that is newer than the store. Empty if there is none.
  const std::string& newer_generation() const { return newer_generation_; }

  LogIndex First() const override { return base_.Next(); }
  LogIndex Last() const override { return LogIndex(base_.value() + entries_.size()); }
  std::optional<Term> TermAt(LogIndex index) const override;
  Answer Read(LogIndex low, LogIndex high, std::uint64_t max_bytes, bool with_data, bool may_wait,
              std::vector<consensus::Entry>* out) override;
  std::optional<consensus::Snapshot> SnapshotFor(MemberId /*to*/, LogIndex /*at_least*/) override {
    return std::nullopt;
  }
  void Append(const consensus::Persist& persist) override;
  void Warn(std::string_view /*text*/) override {}

 private:
  struct Stored {
    Term term;
    consensus::EntryKind kind;
    log::Position data;
    std::uint32_t size;
    std::uint32_t crc;
    std::shared_ptr<const std::string> borrowed = nullptr;  // The data, if it is not on the disk.
  };

  void Take(log::Position record, const log::Content& content, std::string_view payload);
  // Drops the entries after this one, and returns whether it is in the log.
  bool ContinueAfter(LogIndex index, Term term);

  Disk& disk_;
  const LogIndex base_;
  const Term term_;
  std::deque<Stored> entries_;
  bool current_ = false;       // The entries are all that the log had at the last record.
  bool after_damage_ = false;  // No record with a predecessor has followed it yet.
  std::set<std::pair<LogIndex, Term>> resumes_after_;  // The predecessors of those records.
  LogIndex commit_;
  std::string lost_end_;
  std::string newer_generation_;
  std::uint64_t borrowed_bytes_ = 0;
  std::deque<std::string> lent_;  // The data of the last Read.
};

}  // namespace etalon::storage
