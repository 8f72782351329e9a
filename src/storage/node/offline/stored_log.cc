#include "storage/node/offline/stored_log.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/check.h"
#include "common/crc32c.h"
#include "engine/log/recovery.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {

Status StoredLog::Scan() {
  std::string damage = "it does not continue the store";
  const log::RecoverySink sink{
      .record =
          [this](log::Position record, const log::Content& content, std::string_view payload) {
            Take(record, content, payload);
            return OkStatus();
          },
      .skipped = nullptr,
      .damaged =
          [&](std::uint32_t /*segment*/, const Status& why) {
            current_ = false;
            after_damage_ = true;
            damage = why.message();
            return OkStatus();
          }};
  const Result<log::Found> found =
      log::Recover(disk_, kLogDir, std::numeric_limits<std::uint32_t>::max(), sink);
  if (found.status().reason() == Reason::kNewerFormat) return found.status();
  if (!found.ok()) {
    lost_end_ = found.status().message();
  } else if (!current_) {
    lost_end_ = damage;
  } else if (found->torn_bytes != 0) {
    lost_end_ = "its last write is torn or corrupt";
  }
  return OkStatus();
}

Status StoredLog::Extend(std::span<const consensus::Entry> entries) {
  if (borrowed_bytes_ >= kMaxBorrowedBytes) {
    return FailedPrecondition(Reason::kLogTooShort, "its log lacks too many entries");
  }
  for (const consensus::Entry& entry : entries) {
    borrowed_bytes_ += sizeof(Stored) + entry.data.size();
    entries_.push_back({entry.term,
                        entry.kind,
                        {},
                        static_cast<std::uint32_t>(entry.data.size()),
                        0,
                        std::make_shared<const std::string>(entry.data)});
    // The other replica may be a deposed leader, whose later entries this log has replaced.
    if (resumes_after_.contains({entry.index, entry.term})) break;
  }
  // A log without damage has nothing more.
  if (lost_end_.empty()) return OkStatus();
  StoredLog rest(disk_, Last(), TermAt(Last()).value_or(Term()));
  ETALON_RETURN_IF_ERROR(rest.Scan());
  if (rest.entries_.empty() && !rest.lost_end_.empty()) return OkStatus();
  entries_.insert(entries_.end(), rest.entries_.begin(), rest.entries_.end());
  commit_ = std::max(commit_, rest.commit_);
  lost_end_ = rest.lost_end_;
  return OkStatus();
}

// Two logs that have the same entry have the same entries before it. So a record that names one of
// the known entries as its predecessor is usable, whatever was lost before that record.
void StoredLog::Take(log::Position record, const log::Content& content, std::string_view payload) {
  if (content.start) {
    current_ = ContinueAfter(content.start->base_index, content.start->base_term);
    const auto& reset = content.start->reset;
    if (reset && reset->index > base_) newer_generation_ = reset->name;
  }
  if (!content.entries.empty()) {
    current_ = ContinueAfter(LogIndex(content.entries[0].index.value() - 1), content.prev_term);
  }
  for (const consensus::Entry& entry : content.entries) {
    if (entry.index == base_) current_ = entry.term == term_;
    if (entry.index <= base_ || !current_) continue;
    const auto offset =
        record.offset + log::kRecordHeaderBytes + (entry.data.data() - payload.data());
    entries_.push_back({entry.term,
                        entry.kind,
                        {record.segment, static_cast<std::uint32_t>(offset)},
                        static_cast<std::uint32_t>(entry.data.size()),
                        Crc32c(entry.data)});
  }
  if (current_ && content.hard_state) commit_ = std::min(content.hard_state->commit, Last());
}

bool StoredLog::ContinueAfter(LogIndex index, Term term) {
  if (std::exchange(after_damage_, false)) resumes_after_.emplace(index, term);
  if (index < Last()) entries_.resize(std::max(index, base_).value() - base_.value());
  return TermAt(index) == term;
}

std::optional<Term> StoredLog::TermAt(LogIndex index) const {
  if (index < base_ || index > Last()) return std::nullopt;
  return index == base_ ? term_ : entries_[index.value() - First().value()].term;
}

consensus::Log::Answer StoredLog::Read(LogIndex low, LogIndex high, std::uint64_t max_bytes,
                                       bool /*with_data*/, bool /*may_wait*/,
                                       std::vector<consensus::Entry>* out) {
  if (low < First()) return Answer::kCompacted;
  if (high > Last().Next()) return Answer::kAbsent;
  lent_.clear();
  std::uint64_t bytes = 0;
  for (LogIndex index = low; index < high; index = index.Next()) {
    const Stored& entry = entries_[index.value() - First().value()];
    bytes += entry.size;
    if (index > low && bytes > max_bytes) break;
    if (entry.borrowed) {
      out->push_back({index, entry.term, entry.kind, *entry.borrowed});
      continue;
    }
    Result<std::string> data =
        disk_.Read(std::string(kLogDir) + '/' + log::SegmentName(entry.data.segment),
                   entry.data.offset, entry.size);
    if (!data.ok() || Crc32c(*data) != entry.crc) return Answer::kAbsent;
    out->push_back({index, entry.term, entry.kind, lent_.emplace_back(*std::move(data))});
  }
  return Answer::kOk;
}

void StoredLog::Append(const consensus::Persist& /*persist*/) {
  ETALON_CHECK(false, "an offline log is only read");
}

}  // namespace etalon::storage
