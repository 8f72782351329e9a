#include "backup/export/export.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/comparison_gate.h"
#include "backup/export/route_cache.h"
#include "backup/format/places.h"
#include "backup/retrier.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

// A timeout with another reason means that the router's attempts were rejected.
bool GotNoResponse(const Status& failure) {
  return failure.code() == Code::kDeadlineExceeded &&
         (failure.reason() == Reason::kNone || failure.reason() == Reason::kDeadlinePassed);
}

// Adapts the size and the timeout of a batch of scan calls to the results of the previous one.
class ScanWindow {
 public:
  explicit ScanWindow(Duration patience)
      : longest_(std::clamp<Duration>(patience, kControlTimeout, kDataTimeout)) {}

  std::size_t calls() const { return calls_; }
  Duration timeout() const { return timeout_; }

  void Adapt(const std::vector<Result<std::string>>& results, Duration waited) {
    std::size_t largest = 1;
    bool rejected = false;
    bool timed_out = false;
    for (const Result<std::string>& result : results) {
      if (result.ok()) largest = std::max(largest, result->size());
      if (result.status().code() != Code::kDeadlineExceeded) continue;
      (GotNoResponse(result.status()) ? timed_out : rejected) = true;
    }
    // A router retries a rejected call until its timeout, which would hold up every batch.
    if (rejected || timed_out) timeout_ = timed_out ? longest_ : kSlow;
    calls_ = waited > kSlow && !rejected ? calls_ / 2 : calls_ * 2;
    calls_ = std::clamp<std::size_t>(std::min(calls_, kMaxBytes / largest), 1, kMaxCalls);
  }

 private:
  static constexpr std::size_t kMaxCalls = 32;
  static constexpr std::size_t kMaxBytes = std::size_t{4} << 20;
  static constexpr Duration kSlow = std::chrono::seconds(2);

  const Duration longest_;
  Duration timeout_ = longest_;
  std::size_t calls_ = 1;
};

// Divides a selection into stripes of adjacent buckets, each of which is read by one scan. A page
// can cover a whole stripe of small buckets, and there are enough stripes to fill a ScanWindow.
class ScanStripes {
 public:
  ScanStripes() = default;
  ScanStripes(const Selection& selection, std::uint32_t bucket_count) {
    for (PlaceRange range : selection.ranges()) {
      range.end = std::min(range.end, std::uint64_t{bucket_count} << 32U);
      total_ += range.end - range.begin;
      rest_.push_back(range);
    }
    width_ = std::clamp<std::uint64_t>((total_ >> 32U) / kMinStripes, 1, kMaxBuckets) << 32U;
  }

  // These two count places.
  std::uint64_t total() const { return total_; }
  std::uint64_t width() const { return width_; }

  std::optional<PlaceRange> Next() {
    if (rest_.empty()) return std::nullopt;
    PlaceRange stripe = rest_.front();
    stripe.end = std::min(stripe.end, (std::uint64_t{stripe.first_bucket()} << 32U) + width_);
    rest_.front().begin = stripe.end;
    if (rest_.front().empty()) rest_.pop_front();
    return stripe;
  }

 private:
  static constexpr std::uint64_t kMinStripes = 64;
  static constexpr std::uint64_t kMaxBuckets = 1024;

  std::deque<PlaceRange> rest_;
  std::uint64_t total_ = 0;
  std::uint64_t width_ = 0;
};

// It works in passes. A pass reads what it can, and defers the other ranges to the next one.
class Exporter {
 public:
  Exporter(Routers& routers, Runtime& runtime, const Selection& selection,
           const ExportOptions& options, const RecordSink& sink)
      : routers_(routers),
        runtime_(runtime),
        selection_(selection),
        options_(options),
        sink_(sink) {}

  Result<Gaps> Run() {
    ETALON_RETURN_IF_ERROR(Refresh());
    stripes_ = ScanStripes(selection_, routes_.bucket_count());
    Retrier retrier(runtime_, options_.patience);
    for (;;) {
      const std::uint64_t before = pages_;
      ETALON_RETURN_IF_ERROR(RunPass());
      if (deferred_.empty()) return gaps_;
      if (pages_ > before) retrier.Reset();
      ETALON_ASSIGN_OR_RETURN(const bool retry,
                              gate_.AwaitRetry(failure_, retrier, runtime_.Now()));
      if (!retry) break;
      routes_.ClearExclusions();
      needs_refresh_ = true;
    }
    if (pages_ == 0)
      return Unavailable(failure_.reason(), "no bucket is available: " + failure_.message());
    std::set<std::uint32_t> missing;
    // The level may have risen since a range was deferred.
    for (queue_ = std::move(deferred_); !queue_.empty();) {
      const BucketId bucket = BucketOf(CutAtBucket(PopRange()));
      gaps_.level = bucket.level;
      missing.insert(bucket.number);
    }
    gaps_.missing.assign(missing.begin(), missing.end());
    return gaps_;
  }

 private:
  // The gate must learn of new shards even if no call fails.
  static constexpr Duration kRefreshInterval = std::chrono::seconds(30);

  // What remains to be read of a stripe. It is never empty.
  struct Range {
    std::string position;   // As in ScanArgs. It starts with a place of the collection.
    std::uint64_t end = 0;  // A place.
    bool spanning = false;  // Its last call allowed a page of several buckets.

    std::uint64_t begin() const { return PlacesOfKey(position).begin; }
  };

  RoutingValue ValueOf(const Range& range) const {
    return store::RoutingValueOf(range.position, routes_.bucket_count()).value();
  }
  BucketId BucketOf(const Range& range) const { return routes_.BucketOf(ValueOf(range)); }

  Status Refresh() {
    ETALON_ASSIGN_OR_RETURN(auto shards, Retrier(runtime_, options_.patience).Run([this] {
      return routes_.Refresh(routers_);
    }));
    gate_.Update(std::move(shards), runtime_.Now());
    needs_refresh_ = false;
    refreshed_ = runtime_.Now();
    return OkStatus();
  }

  Status RunPass() {
    queue_ = std::exchange(deferred_, {});
    for (;;) {
      if (needs_refresh_) ETALON_RETURN_IF_ERROR(Refresh());
      std::vector<Range> sent = SendBatch();
      // The previous batch is written while the storages read this one.
      ETALON_RETURN_IF_ERROR(WriteRecords());
      if (sent.empty()) return OkStatus();
      const SteadyTime begin = runtime_.Now();
      const std::vector<Result<std::string>> results = routers_.Receive();
      window_.Adapt(results, runtime_.Now() - begin);
      if (runtime_.Now() - refreshed_ > kRefreshInterval) ETALON_RETURN_IF_ERROR(Refresh());
      for (std::size_t i = 0; i < sent.size(); ++i) {
        ETALON_RETURN_IF_ERROR(results[i].ok()
                                   ? OnPage(std::move(sent[i]), *results[i])
                                   : OnFailure(std::move(sent[i]), results[i].status()));
      }
    }
  }

  // Returns false if this pass has nothing more to read.
  bool FillQueue() {
    if (!queue_.empty()) return true;
    // An export that must be complete fails early, rather than after reading everything else.
    if (!deferred_.empty() && !options_.allow_partial) return false;
    const std::optional<PlaceRange> stripe = stripes_.Next();
    if (stripe) queue_.push_back({store::PlacePrefix(stripe->begin), stripe->end});
    return stripe.has_value();
  }

  Range PopRange() {
    Range range = std::move(queue_.front());
    queue_.pop_front();
    return range;
  }

  std::vector<Range> SendBatch() {
    std::vector<Range> sent;
    while (sent.size() < window_.calls() && FillQueue()) {
      Range range = PopRange();
      if (const Status routable = routes_.Check(ValueOf(range)); !routable.ok()) {
        Defer(std::move(range), routable);
        continue;
      }
      v1::ScanArgs args;
      args.set_space(selection_.space());
      args.set_position(range.position);
      args.set_with_origin(true);
      range.spanning = spanning_;
      if (spanning_) args.set_end_place(range.end);
      v1::ClientCall call;
      call.mutable_target()->set_routing_value(ValueOf(range).value());
      call.set_mode(v1::MODE_RW);
      call.set_function("scan");
      call.set_args(args.SerializeAsString());
      routers_.Send(std::move(call), window_.timeout());
      sent.push_back(std::move(range));
    }
    return sent;
  }

  // Returns the part before `place` and queues the rest, if that divides the range.
  Range CutAt(Range range, std::uint64_t place) {
    if (range.begin() < place && place < range.end) {
      queue_.push_front({store::PlacePrefix(place), std::exchange(range.end, place)});
    }
    return range;
  }

  // Returns the part in the range's first bucket and queues the rest, which another shard may own.
  Range CutAtBucket(Range range) {
    const std::uint64_t end = PlacesOf(BucketOf(range), routes_.bucket_count()).end;
    return CutAt(std::move(range), end);
  }

  void Defer(Range range, const Status& why) {
    if (deferred_.empty()) {
      failure_ = Unavailable(
          why.reason(), "cannot read bucket " + ToString(BucketOf(range)) + ": " + why.message());
    }
    // An export that must be complete gains nothing from trying the buckets after this one.
    if (options_.allow_partial) range = CutAtBucket(std::move(range));
    // Without joining them, the next pass would make a call for each bucket.
    if (!deferred_.empty() && range.position == store::PlacePrefix(deferred_.back().end) &&
        range.end - deferred_.back().begin() <= stripes_.width()) {
      deferred_.back().end = range.end;
    } else {
      deferred_.push_back(std::move(range));
    }
  }

  Status OnFailure(Range range, const Status& failure) {
    // Connecting again reads a rotated Secret, and fails if the user is really rejected.
    if (IsPermanent(failure) && failure.code() != Code::kUnauthenticated) return failure;
    needs_refresh_ = needs_refresh_ || failure.reason() != Reason::kQuarantined;
    // Otherwise each bucket of a shard that hangs would take a whole timeout.
    if (GotNoResponse(failure)) routes_.ExcludeOwnerOf(ValueOf(range));
    if (options_.allow_partial) {
      // If the following buckets fail too, halving makes their timeouts overlap.
      const std::uint64_t middle_bucket = ((range.begin() + range.end) / 2) >> 32U;
      range = CutAt(std::move(range), middle_bucket << 32U);
    }
    Defer(std::move(range), failure);
    return OkStatus();
  }

  Status OnPage(Range range, const std::string& result) {
    v1::ScanResult page;
    if (!page.ParseFromString(result)) return Internal("a storage's result is not a ScanResult");
    if (!page.has_next()) {
      return {Code::kUnimplemented, Reason::kNone,
              "a storage runs a version without export; finish the upgrade to 0.2.0 or later"};
    }
    const v1::ScanOrigin& origin = page.origin();
    ComparisonGate::Compared compared;
    if (page.has_origin()) compared.emplace(origin.compared().begin(), origin.compared().end());
    auto waived = gate_.Admit(origin.shard(), compared);
    if (!waived.ok()) {
      needs_refresh_ = routes_.Exclude(origin.shard(), waived.status()) || needs_refresh_;
      Defer(std::move(range), waived.status());
      return OkStatus();
    }
    if (range.spanning && !waived->empty()) {
      // Without the comparison, only the router's epoch can expose a stale copy, and a call has the
      // epoch of its first bucket only.
      spanning_ = false;
      queue_.push_front(std::move(range));
      return OkStatus();
    }
    if (pages_ > 0 && origin.hidden_spaces() != hidden_spaces_) {
      return Aborted(Reason::kUnknownSpace,
                     "a space was closed, opened or replaced during the export, which would have "
                     "only a part of it. Run the export again");
    }
    hidden_spaces_ = origin.hidden_spaces();
    gaps_.uncompared_shards.merge(*waived);
    ++pages_;
    for (v1::Record& record : *page.mutable_records()) {
      // Without end_place, a storage reads to the end of its bucket.
      const RoutingValue value(record.routing_value());
      if (store::PlaceOf(value, routes_.bucket_count()) < range.end &&
          selection_.Contains(record)) {
        unwritten_.push_back(std::move(record));
      }
    }
    return Advance(std::move(range), page.next());
  }

  Status Advance(Range range, const v1::ScanPosition& next) {
    const std::uint64_t before = range.begin();
    // A storage that got no end_place, or has ignored it, is done after one bucket of level 0.
    range.position = next.done() && next.position().empty()
                         ? store::PlacePrefix(((before >> 32U) + 1) << 32U)
                         : next.position();
    const std::uint64_t reached = std::min(range.begin(), range.end);
    progress_.fraction +=
        static_cast<double>(reached - before) / static_cast<double>(stripes_.total());
    if (reached == range.end) return OkStatus();
    if (reached < before || !store::RoutingValueOf(range.position, routes_.bucket_count()).ok()) {
      return Internal("a storage has returned an invalid scan position");
    }
    queue_.push_front(std::move(range));
    return OkStatus();
  }

  Status WriteRecords() {
    for (v1::Record& record : unwritten_) {
      ++progress_.records;
      ETALON_RETURN_IF_ERROR(sink_(std::move(record)));
      runtime_.OnProgress(progress_);
    }
    unwritten_.clear();
    return runtime_.Interrupted();
  }

  Routers& routers_;
  Runtime& runtime_;
  const Selection& selection_;
  const ExportOptions& options_;
  const RecordSink& sink_;
  ComparisonGate gate_{options_.allow_partial, options_.patience};
  ScanWindow window_{options_.patience};
  RouteCache routes_;
  bool needs_refresh_ = true;
  SteadyTime refreshed_;
  bool spanning_ = true;  // Whether a page may cover several buckets.

  ScanStripes stripes_;  // Those that were never queued.
  // Together, these two have at most one range for each bucket or sharding key that is selected.
  std::deque<Range> queue_;
  std::deque<Range> deferred_;
  Status failure_;  // Why the first range was deferred.
  std::vector<v1::Record> unwritten_;
  std::uint64_t pages_ = 0;
  std::uint64_t hidden_spaces_ = 0;  // As in the ScanOrigin of these pages.
  Progress progress_;
  Gaps gaps_;
};

}  // namespace

Result<Gaps> ExportRecords(Routers& routers, Runtime& runtime, const Selection& selection,
                           const ExportOptions& options, const RecordSink& sink) {
  return Exporter(routers, runtime, selection, options, sink).Run();
}

}  // namespace etalon::backup
