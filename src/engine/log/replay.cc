#include "engine/log/replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace etalon::log {

Status Replay::OnStart(const Content::Start& start) {
  const consensus::HardState& known = recovered_.hard_state;
  const bool same_vote = start.hard_state.term == known.term && start.hard_state.vote == known.vote;
  if (recovered_.blank || start.reset || end_unknown_) {
    directory_.Reset(start.base_index, start.base_term);
    recovered_.snapshot = start.reset;
  } else if (start.base_index != directory_.last() ||
             start.base_term != directory_.TermAt(directory_.last()) ||
             !(same_vote || hard_state_unknown_)) {
    return DataLoss("the segment does not continue the previous one");
  }
  recovered_.hard_state = start.hard_state;
  recovered_.blank = false;
  end_unknown_ = hard_state_unknown_ = false;
  return OkStatus();
}

Status Replay::OnRecord(const Content& content) {
  if (content.start) ETALON_RETURN_IF_ERROR(OnStart(*content.start));
  if (content.hard_state) {
    recovered_.hard_state = *content.hard_state;
    hard_state_unknown_ = false;
  }
  if (content.entries.empty()) return OkStatus();
  const LogIndex before(content.entries.front().index.value() - 1);
  if (std::exchange(end_unknown_, false)) directory_.Reset(before, content.prev_term);
  if (before > directory_.last()) return DataLoss("entries are missing before this record");
  if (before < directory_.base()) {
    // Overwrites entries of a segment that was trimmed away since: what is kept starts here.
    if (recovered_.snapshot) {
      return DataLoss("an entry precedes the snapshot at the start of the log");
    }
    directory_.Reset(before, content.prev_term);
  }
  if (directory_.TermAt(before) != content.prev_term) {
    return DataLoss("the entry before this record has another term");
  }
  return OkStatus();
}

Status Replay::OnSkipped(const SkippedSegment& segment) {
  ETALON_RETURN_IF_ERROR(OnStart(segment.start));
  directory_.AddUnscanned(segment.next.base_index, segment.records, segment.bytes);
  recovered_.hard_state = segment.next.hard_state;
  return OkStatus();
}

// The lost records may have held a vote, and may have added or replaced any entries. So nothing
// that was read before them counts.
void Replay::OnDamage(std::uint32_t segment, const Status& damage) {
  if (!end_unknown_ && !hard_state_unknown_) recovered_.damage = damage;
  recovered_.blank = false;
  recovered_.snapshot.reset();
  recovered_.damaged_segment = segment;
  end_unknown_ = hard_state_unknown_ = true;
}

Result<Recovered> Replay::Finish(const std::string& dir) {
  if (end_unknown_ || hard_state_unknown_) return recovered_.damage;
  consensus::HardState& hard_state = recovered_.hard_state;
  const LogIndex last = directory_.last();
  const Term last_term = directory_.TermAt(last).value_or(Term());
  // Every record with entries or a vote was written together with, or after, the hard state that it
  // needs.
  if (hard_state.term < last_term || hard_state.commit > last) {
    return DataLoss(fmt::format(
        "{}: the vote record (term {}, commit {}) does not match the last entry (index {}, term "
        "{})",
        dir, hard_state.term.value(), hard_state.commit.value(), last.value(), last_term.value()));
  }
  // Only committed entries are trimmed; the record that said so may have been one without sync.
  hard_state.commit = std::max(hard_state.commit, directory_.base());
  recovered_.first = directory_.base().Next();
  recovered_.last = last;
  return recovered_;
}

}  // namespace etalon::log
