// The committed entries that a replica has taken from consensus and has not applied yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/time.h"
#include "engine/consensus/types.h"

namespace etalon::consensus {

class ApplyQueue {
 public:
  bool empty() const { return entries_.empty(); }
  // Replaces the contents and ends any wait. The entries are borrowed until Own().
  void Reset(std::span<const Entry> entries = {}) {
    entries_ = entries;
    owned_.clear();
    data_ = {};
    waiting_since_.reset();
    ready_ = false;
  }
  // Copies the entries, so that they outlive their source.
  void Own() {
    if (!owned_.empty()) return;
    owned_.assign(entries_.begin(), entries_.end());
    data_.reserve(owned_.size());
    for (Entry& entry : owned_) entry.data = data_.emplace_back(entry.data);
    entries_ = owned_;
  }

  // The entries up to and including the first membership change.
  std::span<const Entry> NextGroup() const {
    const auto change = std::find_if(entries_.begin(), entries_.end(),
                                     [](const Entry& e) { return e.kind == EntryKind::kMembers; });
    return change == entries_.end() ? entries_ : std::span(entries_.begin(), change + 1);
  }
  void Pop(std::size_t entries) {
    entries_ = entries_.subspan(entries);
    ready_ = false;
    backoff_ticks_ = 0;
  }
  // A snapshot has replaced the state, and with it the entries and whatever kept them back.
  void Clear() {
    Reset();
    backoff_ticks_ = retry_ticks_ = 0;
  }

  // The next group waits until EndWait is called with the result, and is then ready().
  std::uint64_t BeginWait(SteadyTime now) {
    waiting_since_ = now;
    return ++wait_;
  }
  void EndWait(std::uint64_t wait) {
    if (wait != wait_ || !waiting_since_) return;
    waiting_since_.reset();
    ready_ = true;
  }
  bool ready() const { return ready_; }
  const std::optional<SteadyTime>& waiting_since() const { return waiting_since_; }

  // The next group needs data that cannot be read. It is tried again after a growing pause.
  void OnUnreadable() {
    retry_ticks_ = backoff_ticks_ = std::clamp<std::uint32_t>(2 * backoff_ticks_, 1, kMaxTicks);
  }
  void OnTick() { retry_ticks_ -= std::min<std::uint32_t>(retry_ticks_, 1); }
  // Nothing is applied while one of these is set.
  void SetHalted(bool halted) { halted_ = halted; }
  void SetPaused(bool paused) { paused_ = paused; }
  bool paused() const { return paused_; }
  // A failed read, a halt or a pause keeps the replica from applying its log.
  bool suspended() const { return paused_ || halted_ || backoff_ticks_ != 0; }
  bool runnable() const {
    return !empty() && !waiting_since_ && !paused_ && !halted_ && retry_ticks_ == 0;
  }

 private:
  static constexpr std::uint32_t kMaxTicks = 64;

  std::span<const Entry> entries_;
  std::vector<Entry> owned_;
  std::vector<std::string> data_;
  std::optional<SteadyTime> waiting_since_;
  std::uint64_t wait_ = 0;
  bool ready_ = false;
  std::uint32_t backoff_ticks_ = 0;  // Not 0 from a failure until the group is applied.
  std::uint32_t retry_ticks_ = 0;
  bool halted_ = false;
  bool paused_ = false;
};

}  // namespace etalon::consensus
