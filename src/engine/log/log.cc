#include "engine/log/log.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "engine/log/recovery.h"

namespace etalon::log {

using consensus::Entry;
using consensus::Persist;
using consensus::Snapshot;

namespace {
// Four followers and the state machine can each read at another place without evicting each other.
constexpr std::size_t kMaxFetching = 5;
constexpr std::size_t kMaxFetched = 6;

Status NeedsRebuild(const Status& status) {
  if (status.code() != Code::kDataLoss) return status;
  return DataLoss(status.message() + ". The replica must be rebuilt from its peers");
}
}  // namespace

SegmentedLog::SegmentedLog(Disk& disk, Executor& executor, Logger& logger, Options options)
    : disk_(disk), executor_(executor), logger_(logger), options_(std::move(options)) {}

SegmentedLog::~SegmentedLog() = default;

Result<std::unique_ptr<SegmentedLog>> SegmentedLog::Open(Disk& disk, Executor& executor,
                                                         const Clock& clock, Random random,
                                                         Logger& logger, Options options) {
  if (options.dir.empty() || options.segment_bytes < 4096 ||
      options.segment_bytes > UINT32_MAX / 2) {
    return InvalidArgument("a log needs a directory and segments of 4 KiB to 2 GiB",
                           Reason::kInvalidCfg);
  }
  std::unique_ptr<SegmentedLog> log(new SegmentedLog(disk, executor, logger, std::move(options)));
  Result<Tail> tail = log->Load();
  if (!tail.ok()) return NeedsRebuild(tail.status());
  const std::uint32_t damaged = log->recovered_.damaged_segment;
  log->writer_ =
      std::make_unique<SegmentWriter>(disk, executor, clock, random, logger, log->options_.dir,
                                      log->options_.segment_bytes, *std::move(tail));
  log->verifier_ = std::make_unique<SegmentVerifier>(disk, executor, logger, *log->writer_);
  if (damaged != 0) log->verifier_->NoteDamage(damaged, log->recovered_.damage);
  return log;
}

Result<Tail> SegmentedLog::Load() {
  Replay replay(directory_);
  const RecoverySink sink{
      .record =
          [&](Position record, const Content& content, std::string_view payload) {
            ETALON_RETURN_IF_ERROR(replay.OnRecord(content));
            if (First() > Last()) slots_.clear();
            Remember(record, std::string(payload));
            Index(content);
            Evict();
            return OkStatus();
          },
      .skipped =
          [&](const SkippedSegment& segment) {
            slots_.clear();
            return replay.OnSkipped(segment);
          },
      .damaged =
          [&](std::uint32_t segment, const Status& damage) {
            replay.OnDamage(segment, damage);
            return options_.skip_damage ? OkStatus() : damage;
          }};
  ETALON_ASSIGN_OR_RETURN(Found found,
                          Recover(disk_, options_.dir, options_.verified_segments, sink));
  ETALON_ASSIGN_OR_RETURN(recovered_, replay.Finish(options_.dir));
  hard_state_ = recovered_.hard_state;
  recovered_.torn_bytes = found.torn_bytes;
  if (found.torn_bytes != 0)
    logger_.Info("log_torn_tail_cut", {{"dir", options_.dir}, {"bytes", found.torn_bytes}});
  return std::move(found.tail);
}

void SegmentedLog::SetCallbacks(Callbacks callbacks) {
  callbacks_ = std::move(callbacks);
  ETALON_CHECK(callbacks_.ready && callbacks_.durable && callbacks_.fetched && callbacks_.failed,
               "a log without callbacks");
  writer_->Start({.ready = [this] { callbacks_.ready(); },
                  .written =
                      [this](std::uint64_t number, Duration took) {
                        if (sync_observer_) sync_observer_(took);
                        Evict();
                        if (number != 0) callbacks_.durable(number);
                      },
                  .failed = [this](const Status& status) { callbacks_.failed(status); }});
  VerifyNext();
}

void SegmentedLog::Append(const Persist& persist) {
  if (!persist.sync && !persist.hard_state && !persist.snapshot && persist.entries.empty()) return;
  Write(persist, persist.snapshot.has_value());
}

void SegmentedLog::Seal(std::uint32_t segment) {
  if (segment == 0 || writer_->current() > segment) return;
  Persist only_start;
  only_start.sync = true;
  Write(only_start, /*must_roll=*/true);
}

void SegmentedLog::Write(const Persist& persist, bool must_roll) {
  Content content;
  Content::Start start{Last(), *TermAt(Last()), hard_state_, persist.snapshot};
  if (persist.hard_state) hard_state_ = *persist.hard_state;
  content.hard_state = persist.hard_state;
  if (const auto& snapshot = persist.snapshot) {
    start.base_index = snapshot->index;
    start.base_term = snapshot->term;
    directory_.Reset(snapshot->index, snapshot->term);
    slots_.clear();
  }
  if (!persist.entries.empty()) {
    const LogIndex first = persist.entries.front().index;
    ETALON_CHECK(first >= First() && first <= Last().Next(), "entries that do not follow the log");
    content.prev_term = *TermAt(LogIndex(first.value() - 1));
    content.entries.assign(persist.entries.begin(), persist.entries.end());
  }
  std::string payload = EncodeContent(content);
  const bool roll = must_roll || writer_->MustRoll(payload.size());
  if (roll) {
    content.start = std::move(start);
    payload = EncodeContent(content);
  }
  // The writer keeps a pointer to the payload; a deque does not move its elements.
  Remember({}, std::move(payload));
  const Position record =
      writer_->Append(&cache_.back().payload, roll, persist.sync, persist.number);
  cache_.back().record = record;
  Index(content);
  ETALON_CHECK(*TermAt(Last()) <= hard_state_.term, "an entry of a term above the hard state's");
  if (persist.snapshot) writer_->DropBelow(record.segment, record);
  Evict();
}

void SegmentedLog::Index(const Content& content) {
  if (content.entries.empty()) return;
  const auto& [record, payload] = cache_.back();
  const std::uint64_t replaced = Last().Next().value() - content.entries.front().index.value();
  slots_.resize(slots_.size() - std::min<std::uint64_t>(slots_.size(), replaced));
  directory_.Add(content.entries, record, static_cast<std::uint32_t>(RecordBytes(payload.size())));
  std::size_t offset = EntriesOffset(content);
  for (const Entry& entry : content.entries) {
    offset += kEntryHeaderBytes;
    slots_.push_back({record, std::string_view(payload).substr(offset, entry.data.size())});
    offset += entry.data.size();
  }
}

void SegmentedLog::Trim(LogIndex up_to) {
  if (up_to < First()) return;
  ETALON_CHECK(up_to <= Last(), "a trim beyond the end of the log");
  DropSegmentsBelow(up_to < Last() ? directory_.ExtentOf(up_to.Next()).start.segment
                                   : writer_->current());
}

void SegmentedLog::TrimSegments(std::uint32_t segment) {
  ETALON_CHECK(segment < writer_->current(), "a trim of a segment that is not sealed");
  if (segment >= writer_->oldest_kept()) DropSegmentsBelow(segment + 1);
}

void SegmentedLog::DropSegmentsBelow(std::uint32_t keep) {
  directory_.DropBelow(keep);
  fetched_.remove_if([&](const ReadRef& read) { return read->extent().start.segment < keep; });
  // What is kept must stand on its own before the rest goes: the start of its first segment, and
  // its first entry, which may have overwritten one that is going.
  Position after{keep, kSegmentHeaderBytes};
  if (First() <= Last()) after = std::max(after, directory_.ExtentOf(First()).start);
  writer_->DropBelow(keep, after);
  Evict();
}

// Memory.

void SegmentedLog::Remember(Position record, std::string payload) {
  cached_bytes_ += sizeof(Cached) + payload.size();
  cache_.push_back({record, std::move(payload)});
}

void SegmentedLog::Evict() {
  while (!cache_.empty()) {
    const Cached& oldest = cache_.front();
    if (writer_ && !writer_->IsWritten(oldest.record)) return;
    const bool useless = First() > Last() || oldest.record < directory_.ExtentOf(First()).start;
    if (cached_bytes_ <= options_.cache_bytes && !useless) return;
    while (!slots_.empty() && slots_.front().record <= oldest.record) slots_.pop_front();
    cached_bytes_ -= sizeof(Cached) + oldest.payload.size();
    cache_.pop_front();
  }
}

std::optional<std::string_view> SegmentedLog::InMemory(LogIndex index) {
  const std::uint64_t newer = Last().value() - index.value();
  if (newer < slots_.size()) return slots_[slots_.size() - 1 - newer].data;
  const Position start = directory_.ExtentOf(index).start;
  for (auto it = fetched_.begin(); it != fetched_.end(); ++it) {
    const auto data = (*it)->extent().start == start ? (*it)->DataOf(index) : std::nullopt;
    if (!data) continue;
    if (lent_.empty() || lent_.back() != *it) lent_.push_back(*it);
    fetched_.splice(fetched_.begin(), fetched_, it);
    return data;
  }
  return std::nullopt;
}

// Reading.

consensus::Log::Answer SegmentedLog::Read(LogIndex low, LogIndex high, std::uint64_t max_bytes,
                                          bool with_data, bool may_wait, std::vector<Entry>* out) {
  lent_.clear();
  if (low < First()) return Answer::kCompacted;
  if (high > Last().Next()) return Answer::kAbsent;
  std::uint64_t bytes = 0;
  for (LogIndex index = low; index < high;) {
    std::optional<std::string_view> data;
    if (with_data) {
      data = InMemory(index);
    } else if (directory_.ExtentOf(index).scanned) {
      data.emplace();
    }
    if (!data && with_data && may_wait) {
      if (index != low) break;
      Fetch(index);
      return Answer::kNotNow;
    }
    if (!data) {
      const Status read = ReadInPlace(index);
      if (read.ok()) continue;
      const Status failure = GiveUp(index, read);
      if (failure.ok()) {
        out->clear();
        return Answer::kCompacted;
      }
      FailLater(failure);
      return Answer::kAbsent;
    }
    bytes += data->size();
    if (index != low && bytes > max_bytes) break;
    out->push_back({index, *TermAt(index), directory_.KindAt(index), *data});
    index = index.Next();
  }
  return Answer::kOk;
}

SegmentedLog::ReadRef SegmentedLog::PrepareRead(LogIndex index) const {
  const Extent& extent = directory_.ExtentOf(index);
  return std::make_shared<ExtentRead>(writer_->Path(extent.start.segment),
                                      writer_->SaltCrcOf(extent.start.segment), extent,
                                      extent.scanned ? index : directory_.LastInExtentOf(index));
}

Status SegmentedLog::Accept(ReadRef read) {
  // The extent may have been trimmed, replaced or scanned while it was read.
  const Extent& extent = read->extent();
  if (!directory_.Contains(extent.first)) return OkStatus();
  const Extent& current = directory_.ExtentOf(extent.first);
  if (current.start != extent.start || current.scanned != extent.scanned) return OkStatus();
  if (!read->status().ok()) {
    verifier_->NoteDamage(extent.start.segment, read->status());
    return read->status();
  }
  if (!extent.scanned) {
    directory_.Resolve(read->directory());
    return OkStatus();
  }
  fetched_.push_front(std::move(read));
  if (fetched_.size() > kMaxFetched) fetched_.pop_back();
  return OkStatus();
}

Status SegmentedLog::ReadInPlace(LogIndex index) {
  ReadRef read = PrepareRead(index);
  read->Run(disk_);
  return Accept(std::move(read));
}

// A request over the limit is repeated after fetched().
void SegmentedLog::Fetch(LogIndex index) {
  if (fetching_.size() == kMaxFetching) return;
  const Position start = directory_.ExtentOf(index).start;
  if (!fetching_.insert(start).second) return;
  ReadInPool(PrepareRead(index), ReadPriority::kForeground, [this, index, start](Status status) {
    if (!status.ok()) status = GiveUp(index, status);
    if (!status.ok()) return writer_->Fail(status);
    fetching_.erase(start);
    callbacks_.fetched();
  });
}

// Otherwise corruption would be found only when a follower needs the entries, which is when the
// shard can least afford to lose this replica. The oldest segments come last, since they may be
// trimmed first.
void SegmentedLog::VerifyNext() {
  const std::optional<LogIndex> next = directory_.NewestUnscanned();
  // The segments before a damaged one will be trimmed with it.
  if (!next || directory_.ExtentOf(*next).start.segment <= DamagedSegment()) return;
  ReadInPool(PrepareRead(*next), ReadPriority::kBackground,
             [this](const Status&) { VerifyNext(); });
}

void SegmentedLog::ReadInPool(const ReadRef& read, ReadPriority priority,
                              UniqueFunction<void(Status)> then) {
  disk_.readers().Run(
      priority, [read, &disk = disk_] { read->Run(disk); },
      tasks_.Bind([this, read, then = std::move(then)]() mutable { then(Accept(read)); }));
}

// A member that needs a withheld entry gets a snapshot of the applied state instead.
Status SegmentedLog::GiveUp(LogIndex index, const Status& failure) {
  if (index < First() || index > Last()) return OkStatus();
  const LogIndex applied = callbacks_.applied ? callbacks_.applied() : LogIndex();
  if (index > applied) return NeedsRebuild(failure);
  Withhold(index);
  return OkStatus();
}

void SegmentedLog::FailLater(Status status) {
  executor_.Post(tasks_.Bind([this, status = std::move(status)] { writer_->Fail(status); }));
}

std::optional<Snapshot> SegmentedLog::SnapshotFor(MemberId to, LogIndex at_least) {
  if (!callbacks_.snapshot_provider) return std::nullopt;
  return callbacks_.snapshot_provider(to, at_least);
}

void SegmentedLog::Warn(std::string_view text) { logger_.Warning("consensus", {{"text", text}}); }

}  // namespace etalon::log
