#include "storage/node/membership/history_fence.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>

#include "common/recovery_terms.h"
#include "proto/format.h"
#include "storage/node/base/diverged_marker.h"

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxForeignMembers = 64;
constexpr Duration kStaleLeaderPeriod = std::chrono::seconds(5);

enum class Lineage : std::uint8_t { kConsistent, kForked, kUnknown };

// Raft takes entries with the same term and index to be equal, and a snapshot to contain all that
// is committed. Neither holds once members on older disks have elected a leader.
Lineage CompareHistories(const v1::HistoryDigest& ours, const v1::RaftMessage& leader) {
  if (ours.term() == 0) return Lineage::kConsistent;
  const bool term_ended = leader.history().term() > ours.term();
  const v1::HistoryDigest& theirs = term_ended ? leader.earlier_history() : leader.history();
  const bool same_term = theirs.term() == ours.term();
  if (term_ended && !same_term) return Lineage::kUnknown;
  if (same_term && theirs.digest() != ours.digest()) return Lineage::kForked;
  // A leader may apply an entry later than its follower.
  const bool passed = term_ended || leader.applied_index() >= ours.last_index();
  const bool has_ours = same_term && theirs.last_index() >= ours.last_index();
  return passed && !has_ours ? Lineage::kForked : Lineage::kConsistent;
}

}  // namespace

Status HistoryFence::Load(const bucket::StateMachine& state, const log::SegmentedLog& log) {
  replay_index_ = log.hard_state().commit;
  replay_term_ = log.TermAt(replay_index_).value_or(Term());
  const Result<std::uint64_t> size = disk_.Size(DivergedMarker(state.recovered_term()));
  closed_ = size.ok();
  return closed_ || size.status().code() == Code::kNotFound ? OkStatus() : size.status();
}

void HistoryFence::Close(const bucket::StateMachine& state) {
  if (closed_) return;
  closed_ = true;
  log_.Error("diverged", {{"applied_index", state.applied_index().value()}});
  disk_.Submit(ReplaceFile(DivergedMarker(state.recovered_term()), "\n"),
               [&log = log_](const Status& status) {
                 if (!status.ok())
                   log.Error("diverged_marker_failed", {{"why", status.ToString()}});
               });
}

HistoryFence::Verdict HistoryFence::Judge(const v1::RaftMessage& message,
                                          const bucket::StateMachine& state,
                                          const consensus::RaftStatus& raft, bool stuck,
                                          SteadyTime now) {
  const MemberId sender(message.from());
  const consensus::PayloadHeader theirs = consensus::PeekPayload(message.payload());
  if (!theirs.term) return closed_ || foreign_.contains(sender) ? Verdict::kDrop : Verdict::kAccept;

  // A forced recovery changes the members without a log entry, so the log cannot bring it here.
  const Term ours = std::max(state.applied_term(), state.recovered_term());
  const bool missed = RecoveryLiesBetween(ours, theirs.term);
  if (missed && theirs.from_leader) return Verdict::kMissedRecovery;
  if (missed || RecoveryLiesBetween(theirs.term, ours)) {
    if (theirs.from_leader) stale_leader_until_ = now + kStaleLeaderPeriod;
    if (foreign_.size() >= kMaxForeignMembers) foreign_.clear();
    foreign_.insert(sender);
    return Verdict::kDrop;
  }
  foreign_.erase(sender);

  if (closed_) return Verdict::kDrop;
  if (!theirs.from_leader || theirs.term < std::max(raft.term, replay_term_))
    return Verdict::kAccept;
  const Lineage lineage = CompareHistories(state.history(), message);
  if (lineage == Lineage::kForked) {
    Close(state);
    return Verdict::kDrop;
  }
  // A heartbeat changes no entry, and its response tells the leader which term to describe.
  const bool unverified =
      lineage == Lineage::kUnknown || (!stuck && AwaitsApply(theirs, state, raft.commit));
  return unverified && !theirs.heartbeat ? Verdict::kDefer : Verdict::kAccept;
}

// While committed entries are unapplied, the state may be from before the fork. Appends need only
// the digest of the last term, because Raft notices a conflict between different terms.
bool HistoryFence::AwaitsApply(const consensus::PayloadHeader& header,
                               const bucket::StateMachine& state, LogIndex commit) const {
  if (state.version() < kRollbackFormat) return false;
  if (!header.append) return state.applied_index() < commit;
  return state.applied_index() < replay_index_ && Term(state.history().term()) < replay_term_;
}

bool HistoryFence::HasDiverged(Duration since_leader, SteadyTime now) const {
  return closed_ || (now < stale_leader_until_ && since_leader >= kStaleLeaderPeriod);
}

}  // namespace etalon::storage
