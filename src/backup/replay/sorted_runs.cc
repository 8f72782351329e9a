#include "backup/replay/sorted_runs.h"

#include <algorithm>
#include <optional>
#include <string>

#include "common/bytes.h"

namespace etalon::backup {
namespace {

// Applies a newer run to an older one.
class MergedRuns final : public RunCursor {
 public:
  MergedRuns(std::unique_ptr<RunCursor> older, std::unique_ptr<RunCursor> newer)
      : older_{std::move(older)}, newer_{std::move(newer)} {}

  Result<const RunEntry*> Next() override {
    for (;;) {
      ETALON_RETURN_IF_ERROR(older_.Refill());
      ETALON_RETURN_IF_ERROR(newer_.Refill());
      if (older_.next == nullptr && newer_.next == nullptr) return older_.next;
      int order = older_.next == nullptr ? 1 : -1;
      if (older_.next != nullptr && newer_.next != nullptr) {
        order = older_.next->key.compare(newer_.next->key);
      }
      const std::string_view key = (order <= 0 ? older_ : newer_).next->key;
      const RunEntry older = older_.Take(key, order <= 0);
      const RunEntry newer = newer_.Take(key, order >= 0);
      if (order < 0 && newer.deletes_following) continue;
      entry_ = newer.action == RunEntry::Action::kKeep ? older : newer;
      entry_.deletes_following = older.deletes_following || newer.deletes_following;
      return &entry_;
    }
  }

 private:
  struct Side {
    Status Refill() {
      if (!std::exchange(taken, false)) return OkStatus();
      ETALON_ASSIGN_OR_RETURN(next, cursor->Next());
      return OkStatus();
    }

    // Returns what the run does at `key`, which does not come after its next entry.
    RunEntry Take(std::string_view key, bool is_next) {
      if (!is_next) {
        return {key, {}, deleting ? RunEntry::Action::kDelete : RunEntry::Action::kKeep, deleting};
      }
      taken = true;
      deleting = next->deletes_following;
      return *next;
    }

    std::unique_ptr<RunCursor> cursor;
    const RunEntry* next = nullptr;
    bool taken = true;
    bool deleting = false;  // Whether the keys just before `next` are deleted.
  };

  Side older_;
  Side newer_;
  RunEntry entry_;
};

}  // namespace

// A block has whole entries: the key, the value, and a byte each for the other two fields.
class SortedRuns::Reader final : public RunCursor {
 public:
  Reader(const SortedRuns& runs, Run run) : runs_(runs), unread_(run) {}

  Result<const RunEntry*> Next() override {
    if (rest_.empty()) {
      if (unread_.first_block == unread_.end_block) return static_cast<const RunEntry*>(nullptr);
      ETALON_RETURN_IF_ERROR(runs_.on_block_());
      ETALON_ASSIGN_OR_RETURN(block_, runs_.blocks_.Get(TempTable::KeyOf(unread_.first_block++)));
      if (block_) rest_ = *block_;
    }
    if (!GetSized(&rest_, &entry_.key) || !GetSized(&rest_, &entry_.value) || rest_.size() < 2) {
      return Internal("a temporary file is corrupt");
    }
    entry_.action = static_cast<RunEntry::Action>(rest_[0]);
    entry_.deletes_following = rest_[1] != 0;
    rest_.remove_prefix(2);
    return &entry_;
  }

 private:
  const SortedRuns& runs_;
  Run unread_;
  std::optional<std::string> block_;
  std::string_view rest_;
  RunEntry entry_;
};

Status SortedRuns::Append(RunCursor& entries) {
  ETALON_ASSIGN_OR_RETURN(const Run run, Write(entries));
  runs_.push_back(run);
  // Only runs of similar size are merged, so each entry is rewritten a logarithmic number of times.
  while (runs_.size() >= fan_in_ && runs_[runs_.size() - fan_in_].merges == runs_.back().merges) {
    ETALON_RETURN_IF_ERROR(MergeNewest(fan_in_));
  }
  return OkStatus();
}

Result<std::unique_ptr<RunCursor>> SortedRuns::Read() {
  while (runs_.size() > fan_in_) {
    ETALON_RETURN_IF_ERROR(MergeNewest(std::min(fan_in_, runs_.size() - fan_in_ + 1)));
  }
  return Open(0, runs_.size());
}

Result<SortedRuns::Run> SortedRuns::Write(RunCursor& entries) {
  const std::uint64_t first_block = next_block_;
  for (std::string block;;) {
    ETALON_ASSIGN_OR_RETURN(const RunEntry* const entry, entries.Next());
    if (block.size() >= (entry == nullptr ? 1 : block_bytes_)) {
      ETALON_RETURN_IF_ERROR(blocks_.Put(TempTable::KeyOf(next_block_++), block));
      block.clear();
    }
    if (entry == nullptr) return Run{first_block, next_block_};
    PutSized(&block, entry->key);
    PutSized(&block, entry->value);
    block.push_back(static_cast<char>(entry->action));
    block.push_back(static_cast<char>(entry->deletes_following));
  }
}

std::unique_ptr<RunCursor> SortedRuns::Open(std::size_t first, std::size_t end) const {
  if (end - first <= 1) return std::make_unique<Reader>(*this, first == end ? Run() : runs_[first]);
  const std::size_t middle = first + (end - first) / 2;
  return std::make_unique<MergedRuns>(Open(first, middle), Open(middle, end));
}

Status SortedRuns::MergeNewest(std::size_t count) {
  const std::size_t first = runs_.size() - count;
  const Run oldest = runs_[first];
  ETALON_ASSIGN_OR_RETURN(Run merged, Write(*Open(first, runs_.size())));
  merged.merges = oldest.merges + 1;
  runs_.resize(first);
  runs_.push_back(merged);
  return blocks_.EraseRange(TempTable::KeyOf(oldest.first_block),
                            TempTable::KeyOf(merged.first_block));
}

}  // namespace etalon::backup
