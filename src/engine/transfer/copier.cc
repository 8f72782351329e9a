#include "engine/transfer/copier.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/transfer/peers.h"

namespace etalon::transfer {
namespace {

// The heap that a note takes besides the bytes of its key.
constexpr std::uint64_t kNoteOverhead = 96;
constexpr std::uint64_t kResultBytes = 40;

// Moves keys from the front of `from` until `to` holds a full batch.
template <class Set>
void MoveKeys(Set* from, std::vector<std::string>* to) {
  while (!from->empty() && to->size() < kBatchKeys) {
    to->push_back(std::move(from->extract(from->begin()).value()));
  }
}

std::uint64_t AverageRecordBytes(const std::vector<Piece>& pieces) {
  std::uint64_t bytes = 0;
  std::uint64_t records = 0;
  for (const Piece& piece : pieces) {
    bytes += piece.bytes;
    records += piece.records;
  }
  return bytes / std::max<std::uint64_t>(records, 1);
}

}  // namespace

Copier::Copier(const bucket::StateMachine& state, const store::Store& store,
               const bucket::Outgoing& transfer, const bucket::CopyPosition& from,
               std::uint64_t max_note_bytes)
    : state_(state),
      store_(store),
      id_(transfer.id),
      resumable_(transfer.resumable),
      max_note_bytes_(max_note_bytes),
      ranges_(std::make_shared<std::vector<store::KeyRange>>(
          RangesOf(transfer.level, Numbers(transfer.set), state.bucket_count()))),
      stored_bytes_(store.ApproximateBytes(ranges_->front().begin, ranges_->back().end)),
      watermark_(from.watermark),
      // Nothing lies below an empty watermark, so there is nothing to forward.
      forwarded_(from.watermark.empty() ? state.applied_index() : from.forwarded_index),
      noted_after_(state.applied_index()),
      journal_end_(from.watermark) {
  if (transfer.sending_index && transfer.forwarded_index && records_copied()) {
    NoteResultsAfter(transfer.forwarded_index);
  }
}

// ---- notes

// A transfer freezes only after the target has acknowledged the whole walk, and repeating that walk
// would hold the writers up for seconds. The index must be one that the source logged before the
// freeze: the target's own may have passed results since, because the journal has none.
void Copier::NoteResultsAfter(LogIndex index) {
  walk_.emplace(state_.requests(), std::span<const store::KeyRange>());
  for (const bucket::RequestKey& request : state_.requests().GivenAfter(index, *ranges_)) {
    NoteKey(bucket::StoreKey(request));
  }
}

void Copier::NoteKey(std::string_view store_key) {
  const bool result = bucket::ParseRequestKey(store_key).has_value();
  // A read that is in flight has an older snapshot, and it is not known where it will end.
  const bool missed = result ? walk_.has_value() : copying_ || store_key < watermark_;
  if (!missed || !failure_.ok()) return;
  const bool added = (result ? noted_results_ : noted_records_).emplace(store_key).second;
  // If the notes overflow again, the journal has every write of a key, not one.
  if (added || in_journal()) ++keys_noted_;
  if (!added) return;
  note_bytes_ += store_key.size() + kNoteOverhead;
  if (note_bytes_ > NoteLimit()) Overflow();
}

void Copier::NoteRange(const store::KeyRange& range) {
  if (!failure_.ok()) return;
  const std::uint64_t before = noted_ranges_.bytes();
  const bool added = noted_ranges_.Add(range, read_end());
  if (added || (in_journal() && range.begin < watermark_)) ++keys_noted_;
  note_bytes_ += std::max(noted_ranges_.bytes(), before) - before;
  if (note_bytes_ > NoteLimit()) Overflow();
}

std::uint64_t Copier::NoteLimit() const {
  const auto& all = state_.outgoing();
  const auto open = std::count_if(all.begin(), all.end(),
                                  [](const auto& each) { return !each.second.sending_index; });
  return max_note_bytes_ / std::max<std::uint64_t>(static_cast<std::uint64_t>(open), 1);
}

void Copier::Overflow() {
  if (!resumable_) {
    failure_ = ResourceExhausted(
        "too many keys were written during the copy to track. Data format 3 has no such limit");
  }
  noted_records_.clear();
  noted_results_.clear();
  noted_ranges_ = {};
  journal_end_ = read_end();
  note_bytes_ = 0;
  noted_after_ = state_.applied_index();
  walk_.reset();  // The journal has no results, so they are walked again.
}

void Copier::BeginRound() {
  noted_records_.erase(noted_records_.lower_bound(watermark_), noted_records_.end());
  noted_after_ = state_.applied_index();
  round_ = Round{std::exchange(noted_records_, {}),
                 std::exchange(noted_results_, {}),
                 {},
                 noted_after_,
                 std::exchange(noted_ranges_, {})};
  note_bytes_ = 0;
  EndRoundIfDone();
}

void Copier::EndRoundIfDone() {
  if (!round_->records.empty() || !round_->results.empty() || !round_->batch.empty()) return;
  if (!round_->ranges.empty()) return;
  forwarded_ = round_->up_to;
  if (!ready_.empty()) ready_.back().forwarded_index = forwarded_;
  round_.reset();
  copy_next_ = true;
}

// ---- reading

Result<Copier::Step> Copier::Advance(const Allowance& allowance) {
  ETALON_RETURN_IF_ERROR(failure_);
  limits_ = allowance.limits;
  if (reading() || (ready_bytes_ >= limits_.total_bytes && !allowance.frozen)) return Step();
  const bool can_copy = records_copied() ? !copied() : allowance.copy;
  bool began = false;
  if (!round_ && !(can_copy && copy_next_)) {
    if (in_journal()) {
      return StartRead([id = id_, after = forwarded_, up_to = noted_after_,
                        bytes = limits_.chunk_bytes](const store::Snapshot& snapshot) -> Read {
        auto slice = bucket::ForwardJournal::Read(snapshot, id, after, up_to, bytes);
        return slice.ok() ? Read(*std::move(slice)) : Read(slice.status());
      });
    }
    const bool many =
        noted_records_.size() + noted_results_.size() + noted_ranges_.size() >= kBatchKeys;
    began = allowance.round && (can_copy || many || (allowance.small_round && has_notes()));
    if (began) BeginRound();
  }
  if (round_) return Forward(allowance);
  return can_copy ? Copy(allowance) : Step{began, nullptr};
}

Result<Copier::Step> Copier::Forward(const Allowance& allowance) {
  if (!round_->ranges.empty()) {
    PushRanges();
    EndRoundIfDone();
    return Step{true, nullptr};
  }
  if (!round_->results.empty()) {
    std::vector<std::string> keys;
    MoveKeys(&round_->results, &keys);
    keys_forwarded_ += keys.size();
    PushResults(keys);
    EndRoundIfDone();
    return Step{true, nullptr};
  }
  MoveKeys(&round_->records, &round_->batch);
  if (allowance.frozen) {
    auto read = ReadKeys(*store_.NewSnapshot(), round_->batch, limits_, store::ReadMode::kCached);
    if (read.ok()) {
      Accept(*std::move(read));
      return Step{true, nullptr};
    }
    if (!store::IsWouldBlock(read.status())) return read.status();
  }
  return StartRead(
      [keys = round_->batch, limits = limits_](const store::Snapshot& snapshot) -> Read {
        auto read = ReadKeys(snapshot, keys, limits, store::ReadMode::kBlocking);
        return read.ok() ? Read(*std::move(read)) : Read(read.status());
      });
}

Copier::Step Copier::Copy(const Allowance& allowance) {
  copy_next_ = false;
  if (records_copied()) {
    if (!walk_) walk_.emplace(state_.requests(), *ranges_);
    PushResults(walk_->Next(state_.log_time()));
    return Step{true, nullptr};
  }
  copying_ = true;
  if (allowance.table_bytes != 0) {
    const auto table = std::make_shared<OutgoingTable>();
    Step step =
        StartRead([ranges = ranges_, from = watermark_, options = *allowance.tables,
                   bytes = allowance.table_bytes, table](const store::Snapshot& snapshot) -> Read {
          auto read = ReadTable(snapshot, *ranges, from, options, bytes, table);
          if (!read.ok()) return read.status();
          return *read ? Read(std::move(**read)) : Read(TooFewForTable());
        });
    step.table = table;
    return step;
  }
  return StartRead([ranges = ranges_, from = watermark_,
                    limits = limits_](const store::Snapshot& snapshot) -> Read {
    auto read = ReadRanges(snapshot, *ranges, from, limits);
    return read.ok() ? Read(*std::move(read)) : Read(read.status());
  });
}

Copier::Step Copier::StartRead(std::function<Read(const store::Snapshot&)> read) {
  read_ = std::make_shared<Read>();
  return Step{true, [out = read_, read = std::move(read),
                     snapshot = std::shared_ptr<const store::Snapshot>(store_.NewSnapshot())] {
                *out = read(*snapshot);
              }};
}

void Copier::OnRead() {
  const std::shared_ptr<Read> read = std::exchange(read_, nullptr);
  const bool was_copying = std::exchange(copying_, false);
  std::visit([this](auto& outcome) { Accept(std::move(outcome)); }, *read);
  if (!was_copying) return;
  // Only now is it known where the read has ended.
  noted_ranges_.ClipTo(watermark_);
  journal_end_ = std::min(journal_end_, watermark_);
}

void Copier::Accept(RangeRead read) {
  if (!forwarded_records_) record_bytes_ = AverageRecordBytes(read.pieces);
  for (std::size_t i = 0; i < read.pieces.size(); ++i) {
    copied_bytes_ += read.pieces[i].table ? read.pieces[i].bytes : read.pieces[i].payload.size();
    Push(std::move(read.pieces[i]), std::move(read.ends[i]));
  }
  watermark_ = std::move(read.next);
}

void Copier::Accept(KeyRead read) {
  record_bytes_ = AverageRecordBytes(read.pieces);
  forwarded_records_ = true;
  for (Piece& piece : read.pieces) Push(std::move(piece), watermark_);
  keys_forwarded_ += read.keys;
  auto& batch = round_->batch;
  batch.erase(batch.begin(), batch.begin() + static_cast<std::ptrdiff_t>(read.keys));
  EndRoundIfDone();
}

void Copier::Accept(bucket::ForwardJournal::Slice slice) {
  Keys keys;
  for (std::string& key : slice.keys) {
    if (key < watermark_) keys.insert(std::move(key));
  }
  DeletedRanges ranges;
  for (const store::KeyRange& range : slice.ranges) ranges.Add(range, journal_end_);
  round_ = Round{std::move(keys), {}, {}, slice.up_to, std::move(ranges)};
  EndRoundIfDone();
}

// ---- pieces

void Copier::PushRanges() {
  for (int i = 0; i < kBatchKeys && !round_->ranges.empty(); ++i) {
    Push(RangeTombstone(round_->ranges.TakeFirst()), watermark_);
    ++keys_forwarded_;
    if (ready_bytes_ >= limits_.total_bytes) return;
  }
}

void Copier::PushResults(const std::vector<std::string>& keys) {
  const ReadLimits all{limits_.chunk_bytes, std::numeric_limits<std::size_t>::max()};
  KeyRead read = ReadResults(state_.requests(), keys, all, state_.log_time());
  for (Piece& piece : read.pieces) Push(std::move(piece), watermark_);
}

void Copier::Push(Piece piece, std::string watermark) {
  ready_bytes_ += piece.bytes;
  if (ready_.empty() || !ready_.back().piece.HasRoomFor(piece, limits_.chunk_bytes)) {
    return ready_.push_back({std::move(piece), std::move(watermark), forwarded_});
  }
  ready_.back().piece.Append(piece);
  ready_.back().watermark = std::move(watermark);
}

Copier::Ready Copier::TakeReady() {
  Ready first = std::move(ready_.front());
  ready_.pop_front();
  ready_bytes_ -= first.piece.bytes;
  return first;
}

std::uint64_t Copier::TakeCopiedBytes() { return std::exchange(copied_bytes_, 0); }

// ---- estimates

std::uint64_t Copier::BacklogBytes() const {
  std::uint64_t records = noted_records_.size();
  std::uint64_t results = noted_results_.size();
  std::uint64_t range_bytes = noted_ranges_.bytes();
  if (round_) {
    range_bytes += round_->ranges.bytes();
    records += round_->records.size() + round_->batch.size();
    results += round_->results.size();
  }
  return records * record_bytes_ + results * kResultBytes + range_bytes;
}

// Buckets between the ranges count as well, which keeps this at two estimates for any set.
double Copier::ShareLeft() const {
  if (records_copied()) return 0;
  const std::string& begin = ranges_->front().begin;
  const std::string& end = ranges_->back().end;
  const std::uint64_t all = store_.ApproximateBytes(begin, end);
  const std::uint64_t left = store_.ApproximateBytes(std::max(begin, watermark_), end);
  return left >= all ? 1 : static_cast<double>(left) / static_cast<double>(all);
}

}  // namespace etalon::transfer
