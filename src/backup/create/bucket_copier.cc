#include "backup/create/bucket_copier.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "backup/create/stripe_reader.h"
#include "backup/retrier.h"
#include "common/crc32c.h"
#include "engine/bucket/time_ranges.h"

namespace etalon::backup {
namespace {

// A follower that is behind gets this long before another replica is tried.
constexpr Duration kWaitWhileBehind = std::chrono::seconds(2);
// A busy one is mostly busy with this backup's other reads, so moving on would only load the
// leader.
constexpr Duration kWaitWhileBusy = std::chrono::minutes(5);
// For the pages of all shards of a stripe together.
constexpr std::size_t kStripePageBytes = 4U << 20U;

}  // namespace

Result<BucketCopy> BucketCopier::Copy(const Source& source, BucketRun run, bool packed) {
  v1::ReadBucketRequest request;
  request.mutable_bucket()->set_level(run.first.level);
  request.mutable_bucket()->set_number(run.first.number);
  request.set_more_buckets(run.count - 1);
  request.set_read(runtime_.RandomId());
  request.set_page_bytes(options_.page_bytes);
  BucketCopy copy{.bucket = run.first, .shard = source.shard};
  FileCutter cutter = NewCutter(packed, &copy);
  for (bool last = false; !last; request.set_page(request.page() + 1)) {
    ETALON_ASSIGN_OR_RETURN(const v1::ReadBucketResponse page, ReadPage(source, request));
    copy.epoch = Epoch(page.epoch());
    copy.applied_index = LogIndex(page.applied_index());
    last = page.last();
    copy.count = page.more_buckets() + 1;
    ETALON_RETURN_IF_ERROR(cutter.AddPage(page.payload(), page.records()));
  }
  ETALON_RETURN_IF_ERROR(cutter.EndFile());
  return copy;
}

Result<BucketCopy> BucketCopier::CopyStripe(const std::map<std::size_t, Source>& sources,
                                            const Stripe& stripe, std::uint32_t bucket_count) {
  const std::uint64_t read = runtime_.RandomId();
  const auto share = static_cast<std::uint32_t>(kStripePageBytes / sources.size());
  const auto pages = [&](std::size_t shard, v1::ReadBucketRequest request) {
    request.set_read(read);
    request.set_page_bytes(std::min(options_.page_bytes, share));
    return ReadPage(sources.at(shard), std::move(request));
  };
  BucketCopy copy{.bucket = stripe.front().run.first, .count = 0};
  for (const ShardRun& one : stripe) copy.count += one.run.count;
  FileCutter cutter = NewCutter(/*packed=*/true, &copy);
  ETALON_RETURN_IF_ERROR(ReadStripe(stripe, bucket_count, pages, cutter));
  ETALON_RETURN_IF_ERROR(cutter.EndFile());
  return copy;
}

FileCutter BucketCopier::NewCutter(bool packed, BucketCopy* copy) {
  const auto store = [this, copy](std::string_view content, std::uint64_t records,
                                  PlaceRange places) {
    Result<DataFile> file = writer_.Add(content, records, places);
    if (!file.ok()) {
      const std::scoped_lock lock(mutex_);
      if (failure_.ok()) failure_ = file.status();
      return failure_;
    }
    copy->files.push_back(*std::move(file));
    return OkStatus();
  };
  return {packed, options_.file_bytes, store};
}

Result<v1::ReadBucketResponse> BucketCopier::ReadPage(const Source& source,
                                                      v1::ReadBucketRequest request) {
  ETALON_RETURN_IF_ERROR(fatal());
  request.set_shard(source.shard.value());
  request.set_min_index(source.read_index.value());
  request.set_with_expiry(true);
  request.set_with_drops(true);
  request.set_yields(pacer_.Yields(fraction_));
  Retrier behind(runtime_, kWaitWhileBehind);
  Retrier busy(runtime_, kWaitWhileBusy);
  for (;;) {
    auto page = storages_.ReadBucket(source.replica, request, kDataTimeout);
    if (page.ok() && Crc32c(page->payload()) != page->crc()) {
      return DataLoss(source.replica.name() + " sent a page with a wrong checksum");
    }
    if (page.ok()) {
      ETALON_RETURN_IF_ERROR(CheckDroppedSpaces(*page).Annotate(source.replica.name()));
      Account(*page);
      return page;
    }
    const Status failure = page.status().Annotate(source.replica.name());
    const bool is_busy = failure.reason() == Reason::kOverloaded;
    const bool is_behind =
        failure.code() == Code::kUnavailable && failure.reason() == Reason::kNone;
    if (request.page() > 0 || (!is_busy && !is_behind) || !fatal().ok()) return failure;
    if (!(is_busy ? busy : behind).Pause(failure, "tries another replica").ok()) return failure;
  }
}

Status BucketCopier::CheckDroppedSpaces(const v1::ReadBucketResponse& page) {
  const std::scoped_lock lock(mutex_);
  if (!totals_.dropped_spaces) totals_.dropped_spaces = page.dropped_spaces();
  if (page.dropped_spaces() < *totals_.dropped_spaces) {
    return Unavailable(Reason::kStaleTopology, "it has not learned of a dropped space yet");
  }
  if (page.dropped_spaces() > *totals_.dropped_spaces && failure_.ok()) {
    failure_ = SpaceWasDropped();
  }
  return failure_;
}

void BucketCopier::Account(const v1::ReadBucketResponse& page) {
  std::unique_lock lock(mutex_);
  totals_.records += page.records();
  totals_.bytes += page.payload().size();
  totals_.topology_version = std::max(totals_.topology_version, page.topology_version());
  totals_.data_format = std::max(totals_.data_format, page.format());
  totals_.latest_expiry_micros =
      std::max(totals_.latest_expiry_micros, page.latest_expiry_micros());
  bucket::MergeFence(page.fence(), &totals_.fence);
  runtime_.OnProgress({fraction_, totals_.records, totals_.bytes});
  lock.unlock();
  pacer_.Wait(page.payload().size());
}

Status BucketCopier::fatal() const {
  ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
  const std::scoped_lock lock(mutex_);
  ETALON_RETURN_IF_ERROR(failure_);
  if (!deadline_.Passed(runtime_.Now())) return OkStatus();
  return DeadlineExceeded(
      "the backup had copied " + std::to_string(static_cast<int>(100 * fraction_)) +
      " % of the buckets at its deadline. Raise the deadline or the rate limit");
}

BucketCopier::Totals BucketCopier::totals() const {
  const std::scoped_lock lock(mutex_);
  return totals_;
}

}  // namespace etalon::backup
