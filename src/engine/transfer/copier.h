// Decides what a transfer sends next: records in key order, or writes that have to be forwarded.
//
// The copy advances a watermark through the transfer's key ranges. Each read takes a snapshot of
// its own, so none lives long. A write at or above the watermark needs nothing, because a later
// read sees it. A write below it is noted, and a round later forwards the key's current value. Only
// one read runs at a time and pieces leave in the order in which they were read, so an older value
// never follows a newer one. The results of request IDs expire quickly, and are therefore copied
// last.
//
// A range delete is noted only as far as the copy has read by then, and a round sends its ranges
// before its keys. Every later write in that part is noted too, and so follows the range.
//
// Notes are bounded. A resumable transfer drops them at the bound and reads the keys from the
// replicated journal instead, which is also how a new leader continues.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/status.h"
#include "engine/bucket/forward_journal.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "engine/transfer/chunks.h"
#include "engine/transfer/deleted_ranges.h"

namespace etalon::transfer {

class Copier {
 public:
  // A piece, and the target's position once it has applied it (bucket::CopyPosition).
  struct Ready {
    Piece piece;
    std::string watermark;
    LogIndex forwarded_index;
  };
  struct Allowance {
    ReadLimits limits;
    bool copy = false;         // The rate limit allows more records to be copied.
    bool round = false;        // A round may start.
    bool small_round = false;  // Nothing is in flight, so even a few keys are worth a chunk.
    bool frozen = false;       // Writes wait, so cached values are read without the pool.
    // If set, records are copied as a table of about this size.
    const TableOptions* tables = nullptr;
    std::uint64_t table_bytes = 0;
  };
  struct Step {
    bool progressed = false;
    // If set, the owner runs it in the read pool, and then calls OnRead.
    std::function<void()> read;
    std::shared_ptr<OutgoingTable> table = nullptr;  // What it fills. The owner sets its ID first.
  };

  // Starts at `from`. The state and the store outlive the copier. `max_note_bytes` bounds the
  // memory of the notes, and is shared equally by the shard's open transfers. A round takes as
  // much again.
  Copier(const bucket::StateMachine& state, const store::Store& store,
         const bucket::Outgoing& transfer, const bucket::CopyPosition& from,
         std::uint64_t max_note_bytes);

  // Must be called inside each apply for every key of the set that is written.
  void NoteKey(std::string_view store_key);
  // The same for a range delete. The calls of both must be in the order of the changes.
  void NoteRange(const store::KeyRange& range);

  // Does one small piece of work, or starts one read. An error ends the transfer.
  Result<Step> Advance(const Allowance& allowance);
  void OnRead();

  const std::deque<Ready>& ready() const { return ready_; }
  Ready TakeReady();
  // The bytes of records that were copied, as opposed to forwarded, since the last call.
  std::uint64_t TakeCopiedBytes();

  const std::string& watermark() const { return watermark_; }
  LogIndex forwarded_index() const { return forwarded_; }
  // Whether the records that are left may be enough for a table.
  bool MayFillTable(std::uint64_t min_bytes) const {
    return !records_copied() && stored_bytes_ >= min_bytes;
  }
  bool copying() const { return copying_; }
  bool reading() const { return read_ != nullptr; }
  // All records and results have been read once.
  bool copied() const { return records_copied() && walk_ && walk_->done(); }
  // Nothing is left to read but the notes.
  bool only_notes_left() const { return copied() && !round_ && !reading() && !in_journal(); }
  bool has_notes() const {
    return !noted_records_.empty() || !noted_results_.empty() || !noted_ranges_.empty();
  }
  bool notes_half_full() const { return 2 * note_bytes_ > NoteLimit(); }
  bool notes_nearly_full() const { return 4 * note_bytes_ > 3 * NoteLimit(); }
  // Writes that are not in the notes remain to be forwarded, and their number is unknown.
  bool in_journal() const { return (round_ ? round_->up_to : forwarded_) < noted_after_; }
  // Whether the size of the records that are being written has been measured.
  bool knows_record_size() const { return noted_records_.empty() || forwarded_records_; }
  // An estimate for the notes and the rest of the current round.
  std::uint64_t BacklogBytes() const;
  // The share of the records that is still to be copied, from 0 to 1.
  double ShareLeft() const;
  // These count keys from the start. A range counts as one key.
  std::uint64_t keys_noted() const { return keys_noted_; }
  std::uint64_t keys_forwarded() const { return keys_forwarded_; }

 private:
  using Keys = std::set<std::string, std::less<>>;
  struct TooFewForTable {};
  using Read =
      std::variant<Status, RangeRead, TooFewForTable, KeyRead, bucket::ForwardJournal::Slice>;
  // Forwarding these keys forwards every write up to an index.
  struct Round {
    Keys records;
    Keys results;
    std::vector<std::string> batch;  // Records that are being read, or were left by a read.
    LogIndex up_to;
    DeletedRanges ranges;
  };

  bool records_copied() const { return watermark_ >= ranges_->back().end; }
  // No snapshot that exists now is copied from this key on.
  const std::string& read_end() const { return copying_ ? ranges_->back().end : watermark_; }
  void NoteResultsAfter(LogIndex index);
  std::uint64_t NoteLimit() const;
  void Overflow();
  void BeginRound();
  void EndRoundIfDone();
  Result<Step> Forward(const Allowance& allowance);
  Step Copy(const Allowance& allowance);
  Step StartRead(std::function<Read(const store::Snapshot&)> read);
  void Accept(const Status& failure) { failure_ = failure; }
  void Accept(TooFewForTable /*outcome*/) { stored_bytes_ = 0; }
  void Accept(RangeRead read);
  void Accept(KeyRead read);
  void Accept(bucket::ForwardJournal::Slice slice);
  void PushRanges();
  void PushResults(const std::vector<std::string>& keys);
  void Push(Piece piece, std::string watermark);

  const bucket::StateMachine& state_;
  const store::Store& store_;
  const TransferId id_;
  const bool resumable_;
  const std::uint64_t max_note_bytes_;
  const std::shared_ptr<const std::vector<store::KeyRange>> ranges_;  // Reads share them.
  std::uint64_t stored_bytes_;  // An upper estimate for them. It is 0 once little is left.

  std::string watermark_;
  LogIndex forwarded_;  // The pieces so far hold every write up to here, below the watermark.
  std::optional<ResultWalk> walk_;  // Results are noted from its start on.

  Keys noted_records_;
  Keys noted_results_;
  DeletedRanges noted_ranges_;
  std::uint64_t note_bytes_ = 0;
  LogIndex noted_after_;  // The notes hold every write after this index that needs forwarding.
  // The ranges of the journal end here. Later keys were copied after them, and may have no notes.
  std::string journal_end_;
  std::optional<Round> round_;
  bool copy_next_ = true;  // The copy gets one read after each round.

  ReadLimits limits_;
  std::shared_ptr<Read> read_;  // Belongs to the pool until OnRead.
  bool copying_ = false;        // That read moves the watermark.
  Status failure_;

  std::deque<Ready> ready_;
  std::uint64_t ready_bytes_ = 0;
  std::uint64_t copied_bytes_ = 0;
  std::uint64_t record_bytes_ = 0;  // The average of the last read.
  bool forwarded_records_ = false;
  std::uint64_t keys_noted_ = 0;
  std::uint64_t keys_forwarded_ = 0;
};

}  // namespace etalon::transfer
