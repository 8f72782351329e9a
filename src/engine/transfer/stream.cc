#include "engine/transfer/stream.h"

#include <algorithm>
#include <utility>

#include "common/crc32c.h"
#include "engine/bucket/meta_codec.h"
#include "engine/transfer/peers.h"
#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::transfer {
namespace {

// Each read seeks in every level of the store, so it takes several chunks at once.
constexpr std::size_t kChunksPerRead = 4;
// The last round ignores the window, so it must fit into the target's queue.
constexpr double kMaxLastRoundBytes = 1 << 20;
// Writers are not slowed for a target that has been silent for this long.
constexpr Duration kUnresponsiveAfter = std::chrono::milliseconds(500);
// A table that is dropped frees its slot without an event.
constexpr Duration kTableSlotPoll = std::chrono::milliseconds(50);

}  // namespace

Stream::Stream(const bucket::StateMachine& state, const store::Store& store,
               const bucket::Outgoing& transfer, const v1::Progress& from, StreamOptions options,
               Window& window, TableOutbox& outbox, MoveMeter& moves)
    : state_(state),
      options_(options),
      id_(transfer.id),
      target_(transfer.target),
      term_(state.applied_term()),
      resumable_(transfer.resumable),
      copier_(state, store, transfer, bucket::FromProto(from.position()), options.dirty_bytes),
      acknowledged_(std::max<std::uint64_t>(from.next_number(), 1)),
      next_number_(acknowledged_),
      hash_(from.hash()),
      records_(from.records()),
      bytes_(from.bytes()),
      bytes_at_start_(bytes_),
      window_(window),
      outbox_(outbox),
      moves_(moves),
      meter_(options.assumed_rate),
      resend_(options.resend_after, options.resend_cap) {
  moves_.OnOpened(NameOf(state.topology(), target_));
}

Stream::~Stream() { window_.bytes -= window_bytes_; }

void Stream::SetTableFormat(std::uint32_t table_format) {
  sends_tables_ = resumable_ && state_.version() >= kTableChunkFormat && table_format != 0 &&
                  table_format == outbox_.options().format_id();
}

TableOutbox::Grant Stream::AskForTable(const MovePace& pace, SteadyTime now) {
  if (!sends_tables_ || finishing_ || !copier_.MayFillTable(outbox_.options().min_bytes)) return {};
  return outbox_.Ask(target_, pace.rate(), pace.limit(), now);
}

// A table that is spread over time delays the forwarded writes. It is sent at full speed if that
// would make writers wait.
std::uint64_t Stream::RateOfNextTable(const MovePace& pace) const {
  const bool writes_queue = throttle_.active() || unacknowledged_bytes_ + copier_.BacklogBytes() >
                                                      options_.window_bytes / 2;
  return writes_queue ? 0 : pace.rate();
}

// The target copies a table to all its replicas before it acknowledges the chunk.
Duration Stream::ResendAllowance() const {
  return unacknowledged_tables_ == 0 ? Duration::zero() : 4 * options_.resend_after;
}

// Under a rate limit a read takes about a tenth of a second's worth, which keeps the rate even.
ReadLimits Stream::Limits(const TokenBucket& budget) const {
  const std::uint64_t most = kChunksPerRead * chunk_bytes_;
  return {chunk_bytes_,
          budget.rate() == 0 ? most : std::clamp(budget.rate() / 10, chunk_bytes_, most)};
}

// The window holds one read. The last chunk may exceed it, so that one of any size passes.
bool Stream::WindowHasRoom() const {
  return window_.bytes < std::min(kChunksPerRead * chunk_bytes_, options_.window_bytes);
}

// The last round is not held up by the window: it stops writes, and it is short. Its last piece
// waits until it is known to be the last.
bool Stream::HasNextChunk() const {
  const bool has_room = unacknowledged_tables_ == 0
                            ? WindowHasRoom()
                            : unacknowledged_bytes_ + chunk_bytes_ <= options_.window_bytes;
  if (!finishing_) return !copier_.ready().empty() && has_room;
  return !finished_ &&
         (copier_.ready().size() > 1 || (copier_.only_notes_left() && !copier_.has_notes()));
}

void Stream::Cut() {
  // The last chunk carries the totals, with or without records.
  Copier::Ready next = copier_.ready().empty()
                           ? Copier::Ready{{}, copier_.watermark(), copier_.forwarded_index()}
                           : copier_.TakeReady();
  Piece& piece = next.piece;
  v1::Chunk chunk;
  *chunk.mutable_id() = ToProto(id_);
  chunk.set_number(next_number_++);
  chunk.set_crc(Crc32c(piece.payload));
  if (resumable_) {
    *chunk.mutable_position() = bucket::ToProto(
        bucket::CopyPosition{term_, std::move(next.watermark), next.forwarded_index});
  }
  records_ += piece.records;
  bytes_ += piece.bytes;
  unacknowledged_bytes_ += piece.payload.size();
  chunk.set_table(piece.table != nullptr);
  if (piece.table) ++unacknowledged_tables_;
  const bool in_window = unacknowledged_tables_ == 0;
  if (in_window) {
    window_bytes_ += piece.payload.size();
    window_.bytes += piece.payload.size();
  }
  hash_ = bucket::ChainChunk(hash_, chunk.number(), chunk.crc());
  chunk.set_payload(std::move(piece.payload));
  if (finishing_ && copier_.ready().empty()) {
    chunk.set_last(true);
    chunk.set_hash(hash_);
    chunk.set_records(records_);
    chunk.set_bytes(bytes_);
    finished_ = true;
  }
  unacknowledged_.push_back({std::move(chunk), {}, std::move(piece.table), in_window, piece.bytes});
  ++unsent_;
}

Result<Stream::Work> Stream::Pump(SteadyTime now, MovePace& pace, bool may_begin_round,
                                  Random& random) {
  started_at_ = std::min(started_at_, now);
  // Small chunks delay the target's calls less, but throttled writers are waiting for them.
  const bool small = pace.rate() != 0 && !throttle_.active();
  chunk_bytes_ = small ? (options_.chunk_bytes + 3) / 4 : options_.chunk_bytes;
  if (now >= resend_at_) {
    unsent_ = unacknowledged_.size();
    resend_at_ = SteadyTime::max();
  }
  while (HasNextChunk()) Cut();

  Work work;
  TokenBucket& budget = pace.bucket();
  pump_at_ = SteadyTime::max();
  // One step at a time, so that calls need not wait for more, except while they wait anyway.
  for (bool more = !finished_; more;) {
    pace.OnCopied(copier_.TakeCopiedBytes(), now);
    if (!copier_.copying()) budget.Refund(std::exchange(prepaid_, 0));
    const TableOutbox::Grant grant = AskForTable(pace, now);
    const bool probing = grant.table_bytes == 0 && now < pace.probe_end();
    const bool may_copy = finishing_ || (!grant.wait && !probing && budget.due() <= now);
    const bool yields = !may_copy && !grant.wait && pace.yields() && !copier_.copied();
    if (yields) moves_.OnYield(now);
    // Small rounds would use the time that pacing frees, but throttled writers wait for them.
    const bool small_round = waits_for_source() && (!(grant.wait || yields) || throttle_.active());
    ETALON_ASSIGN_OR_RETURN(Copier::Step step,
                            copier_.Advance({.limits = Limits(budget),
                                             .copy = may_copy,
                                             .round = finishing_ || may_begin_round,
                                             .small_round = finishing_ || small_round,
                                             .frozen = finishing_,
                                             .tables = &outbox_.options(),
                                             .table_bytes = grant.table_bytes}));
    work.read = std::move(step.read);
    if (step.table) {
      step.table->file.set_id(random.NextId());
      step.table->rate = RateOfNextTable(pace);
      step.table->file.set_yields(step.table->rate != 0);
      work.read_yields = step.table->rate != 0 && !pace.behind();
      outbox_.Add(step.table, target_, now);
    }
    if (work.read && copier_.copying()) {
      // Otherwise every stream would start a read on the same allowance.
      prepaid_ = step.table ? grant.table_bytes : Limits(budget).total_bytes;
      budget.Spend(prepaid_, now);
    }
    const bool on_loop = step.progressed && !work.read;
    more = on_loop && finishing_;
    if (on_loop && !finishing_) {
      pump_at_ = now;
    } else if (grant.wait) {
      pump_at_ = now + kTableSlotPoll;
    } else if (!may_copy && !copier_.copied()) {
      pump_at_ = probing ? pace.probe_end() : budget.due();
    }
  }
  while (HasNextChunk()) Cut();

  for (; unsent_ > 0; --unsent_) {
    Unacknowledged& next = unacknowledged_[unacknowledged_.size() - unsent_];
    next.sent = meter_.OnSent(now);
    v1::ChunkMessage& message = work.chunks.emplace_back();
    *message.mutable_chunk() = next.chunk;
    if (next.table) message.set_rate(next.table->rate);
  }
  if (!work.chunks.empty() && resend_at_ == SteadyTime::max()) {
    resend_at_ = now + resend_.Next(random) + ResendAllowance();
  }
  return work;
}

bool Stream::OnAcknowledged(std::uint64_t next_number, SteadyTime now) {
  std::uint64_t bytes = 0;
  RateMeter::Mark sent;
  while (!unacknowledged_.empty() && unacknowledged_.front().chunk.number() < next_number) {
    if (unsent_ == unacknowledged_.size()) --unsent_;  // it was to be sent again
    const Unacknowledged& first = unacknowledged_.front();
    unacknowledged_bytes_ -= first.chunk.payload().size();
    moves_.OnDelivered(first.bytes, now);
    if (first.table) {
      --unacknowledged_tables_;
      outbox_.OnAcknowledged(*first.table, now);
    } else if (first.in_window) {
      bytes += first.chunk.payload().size();
      sent = first.sent;
    }
    acknowledged_index_ = LogIndex(unacknowledged_.front().chunk.position().forwarded_index());
    unacknowledged_.pop_front();
  }
  if (next_number <= acknowledged_) return false;
  acknowledged_ = next_number;
  acknowledged_at_ = now;
  window_bytes_ -= bytes;
  window_.bytes -= bytes;
  window_.acknowledged_at = now;
  if (bytes > 0) meter_.OnAcknowledged(bytes, sent, now);
  resend_.Reset();
  resend_at_ = unacknowledged_.size() > unsent_ ? now + options_.resend_after + ResendAllowance()
                                                : SteadyTime::max();
  return true;
}

void Stream::ResendSoon(SteadyTime now) {
  if (unacknowledged_.size() > unsent_) {
    resend_at_ = std::min(resend_at_, now + options_.resend_after / 10);
  }
}

bool Stream::NearEnd(Duration freeze) const {
  // One round at least tells how large the records are that are written now. The last chunk waits
  // at the target for all that came before it, and nobody can write the buckets meanwhile.
  const double sendable = meter_.bytes_per_second() * std::chrono::duration<double>(freeze).count();
  return copier_.only_notes_left() && waits_for_source() && copier_.knows_record_size() &&
         static_cast<double>(copier_.BacklogBytes()) <= std::min(sendable, kMaxLastRoundBytes);
}

void Stream::Finish() { finishing_ = true; }

bool Stream::MustPauseWrites(SteadyTime now, Duration freeze) {
  // During the copy, forwarding may take up to two reads for each read of the copy. The copy lasts
  // until its tables are acknowledged, which slower writers would not hasten.
  const bool behind = copier_.copied() && unacknowledged_tables_ == 0
                          ? !NearEnd(freeze)
                          : copier_.in_journal() || copier_.notes_half_full() ||
                                copier_.BacklogBytes() > 2 * kChunksPerRead * options_.chunk_bytes;
  const bool responsive =
      waits_for_source() || acknowledged_at_ > now - kUnresponsiveAfter - ResendAllowance();
  // An overflow starts the copy of the request IDs again, so it must not recur. The next round
  // empties the notes, unless the journal comes first.
  const bool overflowing = responsive && copier_.notes_nearly_full() && !copier_.in_journal();
  return throttle_.Update(now, behind && responsive, copier_.keys_noted(),
                          copier_.keys_forwarded()) ||
         overflowing;
}

void Stream::Describe(SteadyTime now, std::uint64_t set_bytes, v1::TransferInfo* info) const {
  // The store knows only compressed sizes, so what was sent is the better measure once there is
  // enough of it.
  constexpr double kEnough = 0.02;
  const double left = copier_.ShareLeft();
  const double whole = 1 - left >= kEnough ? static_cast<double>(bytes_) / (1 - left)
                                           : static_cast<double>(set_bytes);
  const double bytes_left = whole * left + static_cast<double>(copier_.BacklogBytes());
  info->set_bytes(bytes_);
  info->set_bytes_left(static_cast<std::uint64_t>(bytes_left));
  if (bytes_ == bytes_at_start_ || now <= started_at_) return;
  const double millis = std::chrono::duration<double, std::milli>(now - started_at_).count();
  info->set_eta_millis(static_cast<std::uint64_t>(millis * bytes_left /
                                                  static_cast<double>(bytes_ - bytes_at_start_)));
}

}  // namespace etalon::transfer
