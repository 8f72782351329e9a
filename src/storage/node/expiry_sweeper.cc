#include "storage/node/expiry_sweeper.h"

#include <algorithm>
#include <utility>

#include "engine/bucket/collection_time.h"
#include "placement/bucket_digest.h"
#include "proto/format.h"

namespace etalon::storage {
namespace {

// The share of one thread that searches take, from no yield to a high one.
constexpr double kLeastSweepDuty = 0.02;
constexpr double kMostSweepDuty = 0.8;
// Records that expire one by one share their searches and entries for this long.
constexpr Duration kSweepLap = std::chrono::milliseconds(500);
// One turn of the loop checks this many base buckets, and one search gets this many ranges.
constexpr std::uint32_t kSweepBuckets = 16384;
constexpr std::size_t kSweepRanges = 256;

// Deletes in a moving bucket would have to be forwarded, and would delay the end of its copy.
bool IsSweepable(const std::optional<bucket::Row>& row) {
  return row && bucket::IsWritable(row->status) && !row->transfer;
}

// A time that is ahead of the wall clocks may be set back, and records then return.
UnixTime RemovalTime(const bucket::StateMachine& state, UnixTime wall) {
  const UnixTime time = state.time().Confirmed();
  if (state.version() < kTimeCorrectionFormat) return time;
  return std::min(time, wall + bucket::kToleratedSkew);
}

}  // namespace

Duration ExpirySweeper::PauseAfter(Duration elapsed, double yield) {
  const double duty = std::clamp(2 * yield, kLeastSweepDuty, kMostSweepDuty);
  return std::min(std::chrono::round<Duration>(elapsed * (1 / duty - 1)), kMaxPause);
}

bool ExpirySweeper::UpdateSweep() {
  const bucket::StateMachine& state = replica_.State();
  const bool expires = goal_ == Goal::kExpiredRecords;
  if (expires ? !state.ttl_spaces() : state.purging_spaces().empty()) {
    sweep_.reset();
    return false;
  }
  if (sweep_ && expires && sweep_->corrections != state.time().corrections()) sweep_.reset();
  if (sweep_ && sweep_->topology_version == state.topology().version()) return true;
  SpaceSet spaces;
  if (expires) {
    for (const auto& [space, default_ttl] : *state.ttl_spaces()) spaces.insert(space);
  } else {
    spaces = state.purging_spaces();
  }
  // A bucket may have brought records of a space before this shard learned of it.
  if (!sweep_ || sweep_->spaces != spaces) {
    sweep_ = std::make_unique<Sweep>();
    sweep_->corrections = state.time().corrections();
    sweep_->spaces = std::move(spaces);
    sweep_->earliest.resize(state.bucket_count());
  }
  sweep_->topology_version = state.topology().version();
  return true;
}

void ExpirySweeper::OnTick() {
  // A restore adds records without any event, but only while the collection is incomplete.
  if (!replica_.IsLeader() || !replica_.State().topology().complete() || !UpdateSweep()) return;
  if (sweep_->in_flight > 0 || context_.Now() < pacer_.next()) return;
  const Status writes = admission_.WritesAllowed();
  const bool disk_full = writes.reason() == Reason::kDiskFull;
  if (disk_full ? !admission_.DeletesAllowed().ok() : !writes.ok()) return;
  if (!sweep_->expired.empty()) return ProposeRound();
  if (context_.Now() < next_search_) return;
  if (sweep_->unread.empty()) TakeDueBuckets();
  if (!sweep_->unread.empty()) return Search(disk_full);
  if (goal_ == Goal::kDroppedSpaces && !sweep_->purged_digest) FinishPurge();
}

void ExpirySweeper::FinishPurge() {
  const auto is_due = [](UnixTime earliest) { return earliest != UnixTime::max(); };
  if (std::ranges::any_of(sweep_->earliest, is_due)) return;
  const bucket::StateMachine& state = replica_.State();
  std::uint64_t digest = 0;
  for (std::uint32_t number = 0; number < state.modulus(); ++number) {
    if (!IsSweepable(state.FindRow(number))) continue;
    digest += placement::BucketDigest({state.level(), number}, state.bucket_count());
  }
  sweep_->purged_digest = digest;
}

std::optional<std::uint64_t> ExpirySweeper::purged_digest() const {
  if (!sweep_ || sweep_->spaces != replica_.State().purging_spaces()) return std::nullopt;
  return sweep_->purged_digest;
}

void ExpirySweeper::OnExpiringRecord(std::uint32_t base_bucket, UnixTime expiry) {
  if (!sweep_) return;
  ++sweep_->written;
  Lower(base_bucket, expiry);
}

void ExpirySweeper::OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) {
  if (!sweep_) return;
  sweep_->purged_digest.reset();
  if (IsSweepable(row)) Lower(bucket % replica_.State().bucket_count(), UnixTime());
}

void ExpirySweeper::Lower(std::uint32_t base_bucket, UnixTime expiry) {
  sweep_->earliest[base_bucket] = std::min(sweep_->earliest[base_bucket], expiry);
}

bool ExpirySweeper::HasSweepablePart(std::uint32_t base_bucket) const {
  const bucket::StateMachine& state = replica_.State();
  for (std::uint32_t part = base_bucket; part < state.modulus(); part += state.bucket_count()) {
    if (IsSweepable(state.FindRow(part))) return true;
  }
  return false;
}

void ExpirySweeper::TakeDueBuckets() {
  Sweep& sweep = *sweep_;
  if (sweep.cursor == 0) {
    if (context_.Now() < next_lap_) return;
    next_lap_ = context_.Now() + kSweepLap;
  }
  const UnixTime time = RemovalTime(replica_.State(), proposer_.WallTime());
  const std::uint32_t count = replica_.State().bucket_count();
  const std::uint32_t end = std::min(count, sweep.cursor + kSweepBuckets);
  for (; sweep.cursor < end && sweep.unread.size() < kSweepRanges; ++sweep.cursor) {
    if (sweep.earliest[sweep.cursor] > time) continue;
    sweep.earliest[sweep.cursor] = UnixTime::max();
    if (!HasSweepablePart(sweep.cursor)) continue;
    store::KeyRange range = store::BucketRange({0, sweep.cursor}, count);
    if (!sweep.unread.empty() && sweep.unread.back().end == range.begin) {
      sweep.unread.back().end = std::move(range.end);
    } else {
      sweep.unread.push_back(std::move(range));
    }
  }
  if (sweep.cursor == count) sweep.cursor = 0;
}

void ExpirySweeper::Search(bool disk_full) {
  struct Outcome {
    Result<ExpirySearch::Findings> findings{ExpirySearch::Findings()};
    Duration elapsed{};
  };
  const auto outcome = std::make_shared<Outcome>();
  const bucket::StateMachine& state = replica_.State();
  const UnixTime time = RemovalTime(state, proposer_.WallTime());
  const auto search = std::make_shared<ExpirySearch>(
      sweep_->spaces, bucket::ExpiryFilter{state.ttl_spaces(), time, time, sweep_->corrections},
      state.bucket_count());
  ++sweep_->in_flight;
  context_.Readers().Run(
      ReadPriority::kBackground,
      [outcome, search, snapshot = replica_.Store().NewSnapshot(), ranges = sweep_->unread,
       &clock = context_.TimeSource()] {
        const SteadyTime start = clock.Now();
        outcome->findings = search->Run(*snapshot, ranges);
        outcome->elapsed = clock.Now() - start;
      },
      sweep_->tasks.Bind([this, outcome, disk_full] {
        if (!outcome->findings.ok()) return OnFailure(outcome->findings.status());
        budget_.Spend(outcome->findings->bytes);
        const double yield = disk_full ? 1 : outcome->findings->yield;
        next_search_ = context_.Now() + PauseAfter(outcome->elapsed, yield);
        OnFindings(*std::move(outcome->findings));
      }));
}

void ExpirySweeper::OnFindings(ExpirySearch::Findings findings) {
  for (const auto& [base_bucket, expiry] : findings.earliest) Lower(base_bucket, expiry);
  sweep_->unread = std::move(findings.unread);
  sweep_->expired = std::move(findings.expired);
  sweep_->written = 0;
  Continue();
}

// One entry at a time keeps a mass expiry from delaying calls. A round has more only if it would
// otherwise fall behind the writers.
void ExpirySweeper::ProposeRound() {
  const TaskScope::Token token = sweep_->tasks.token();
  const std::size_t entries = 1 + 4 * std::exchange(sweep_->written, 0) / kEntryKeys;
  ++sweep_->in_flight;  // The round cannot end before all its entries are proposed.
  for (std::size_t i = 0; i < entries && !sweep_->expired.empty(); ++i) {
    v1::Control control;
    *control.mutable_remove_expired() = TakeEntry();
    const auto keys = static_cast<std::uint64_t>(control.remove_expired().keys_size());
    if (keys == 0) continue;
    pacer_.OnProposed(control.ByteSizeLong(), admission_.WritePressure(), context_.Now());
    ++sweep_->in_flight;
    proposer_.ProposeControl(std::move(control),
                             sweep_->tasks.Bind([this, keys](const Status& status) {
                               if (!status.ok()) return OnFailure(status);
                               if (goal_ == Goal::kExpiredRecords) {
                                 stats_.Count("expired_records_removed", keys);
                               }
                               Continue();
                             }));
    if (token.canceled()) return;
  }
  Continue();
}

v1::RemoveExpired ExpirySweeper::TakeEntry() {
  const bucket::StateMachine& state = replica_.State();
  std::deque<ExpirySearch::Record>& expired = sweep_->expired;
  std::vector<ExpirySearch::Record> records;
  UnixTime time = RemovalTime(state, proposer_.WallTime());
  std::size_t bytes = 0;
  for (; !expired.empty() && records.size() < kEntryKeys && bytes < kEntryBytes;
       expired.pop_front()) {
    ExpirySearch::Record& record = expired.front();
    // OnRow causes another search if the bucket becomes sweepable again.
    if (!IsSweepable(state.FindRow(state.BucketAt(record.value)))) continue;
    time = std::min(time, settled_time_(record.value));
    bytes += record.key.size();
    records.push_back(std::move(record));
  }
  v1::RemoveExpired entry;
  entry.set_time_micros(UnixMicros(time));
  for (ExpirySearch::Record& record : records) {
    if (record.expiry <= time) {
      entry.add_keys(std::move(record.key));
    } else {
      Lower(store::BaseBucketOf(record.key), record.expiry);
    }
  }
  return entry;
}

void ExpirySweeper::OnFailure(const Status& status) {
  if (status.code() != Code::kUnavailable) {
    context_.Log().Warning("expiry_sweep_failed", {{"why", status.ToString()}});
  }
  sweep_.reset();
  next_search_ = context_.Now() + kMaxPause;
}

void ExpirySweeper::Continue() {
  if (--sweep_->in_flight > 0) return;
  const SteadyTime next = sweep_->expired.empty() ? next_search_ : context_.Now();
  context_.LaterAt(std::max({next, pacer_.next(), context_.Now()}), [this] { OnTick(); });
}

}  // namespace etalon::storage
