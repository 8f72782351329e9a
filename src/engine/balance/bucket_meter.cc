#include "engine/balance/bucket_meter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/balance/parked_transfers.h"

namespace etalon::balance {
namespace {

constexpr Duration kMeasureEvery = std::chrono::seconds(10);
constexpr Duration kMeasureAfterMove = std::chrono::seconds(1);
constexpr int kBucketsInInfo = 10;

}  // namespace

void BucketMeter::OnTick(SteadyTime now, bool leader, BusiestBuckets& calls) {
  MeasureCalls(now, calls);
  if (leader) return MeasureSizes(now);
  search_.reset();
  search_ended_.reset();
  largest_.reset();
}

void BucketMeter::MeasureCalls(SteadyTime now, BusiestBuckets& calls) {
  if (window_began_ && calls.modulus() == state_.modulus()) {
    if (now - *window_began_ < kMeasureEvery) return;
    const auto millis =
        static_cast<std::uint64_t>((now - *window_began_) / std::chrono::milliseconds(1));
    const auto per_second = [millis](std::uint64_t n) { return (n * 1000 + millis / 2) / millis; };
    busiest_.emplace();
    busiest_->set_level(state_.level());
    busiest_->set_total(per_second(calls.calls()));
    for (const BusiestBuckets::Entry& entry : calls.Sorted()) {
      v1::TopBucket& added = *busiest_->add_buckets();
      added.set_bucket(entry.bucket);
      added.set_amount(per_second(std::min(entry.calls, calls.calls())));
    }
  }
  window_began_ = now;
  calls.Reset(state_.modulus());
}

void BucketMeter::MeasureSizes(SteadyTime now) {
  const std::optional<std::uint64_t> settled = SettledBuckets();
  if (settled != searched_buckets_) {
    searched_buckets_.reset();
    current_ = false;
  }
  // The result of a search that began during a move would not count.
  if (settled && !searched_buckets_) search_.reset();
  if (!search_ || search_->result().level() != state_.level()) {
    const Duration pause = settled && !current_ ? kMeasureAfterMove : kMeasureEvery;
    if (!search_ && search_ended_ && now - *search_ended_ < pause) return;
    search_.emplace(state_, store_);
    searched_buckets_ = settled;
  }
  if (!search_->Step()) return;
  largest_ = search_->result();
  largest_->set_total(UnparkedBytes(state_, store_));
  current_ = searched_buckets_.has_value();
  search_.reset();
  search_ended_ = now;
}

std::optional<std::uint64_t> BucketMeter::SettledBuckets() const {
  if (HasUnparkedTransfers(state_)) return std::nullopt;
  // Parked buckets have rows too, and the number must change if the shard starts to serve them.
  return state_.rows().size() - state_.buckets().CountOf(bucket::RowStatus::kReceiving) -
         state_.buckets().CountOf(bucket::RowStatus::kSent);
}

std::optional<v1::TopBuckets> BucketMeter::Owned(const std::optional<v1::TopBuckets>& top,
                                                 int limit) const {
  if (!top || top->level() != state_.level()) return std::nullopt;
  v1::TopBuckets owned;
  owned.set_level(top->level());
  owned.set_total(top->total());
  for (const v1::TopBucket& entry : top->buckets()) {
    const std::optional<bucket::Row> row = state_.FindRow(entry.bucket());
    if (!row || !bucket::IsReadable(row->status)) continue;
    v1::TopBucket& added = *owned.add_buckets();
    added = entry;
    added.set_pinned(row->status == bucket::RowStatus::kPinned);
    if (owned.buckets_size() == limit) break;
  }
  return owned;
}

void BucketMeter::Describe(v1::InfoResponse* info) const {
  if (auto top = Owned(largest_, kBucketsInInfo)) {
    // The shards search at different times, so two of their totals could include a moved bucket.
    top->set_total(UnparkedBytes(state_, store_));
    *info->mutable_largest_buckets() = *std::move(top);
  }
  if (auto top = Owned(busiest_, kBucketsInInfo))
    *info->mutable_busiest_buckets() = *std::move(top);
}

void BucketMeter::Report(bool with_calls, v1::BalanceReport* report) const {
  const bool by_bytes = state_.settings().balance_by_bytes();
  auto largest = Owned(largest_, by_bytes ? SizeSearch::kMaxBuckets : 1);
  if (by_bytes) report->set_measured(largest && current_ && searched_buckets_ == SettledBuckets());
  if (largest && (by_bytes || HighestAmount(*largest) >= kAlertBucketBytes)) {
    *report->mutable_largest() = *std::move(largest);
  }
  auto busiest = Owned(busiest_, 1);
  if (busiest && (with_calls || HighestAmount(*busiest) >= kAlertBucketCallsPerSecond)) {
    *report->mutable_busiest() = *std::move(busiest);
  }
}

}  // namespace etalon::balance
