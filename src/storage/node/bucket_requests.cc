#include "storage/node/bucket_requests.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/bucket/meta_codec.h"
#include "engine/bucket/shard_state.h"
#include "engine/store/keys.h"
#include "placement/generation.h"
#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::storage {
namespace {

constexpr std::uint32_t kDefaultBucketPage = 1000;
constexpr std::uint32_t kMaxHistoryPage = 16'384;
constexpr int kMaxMoreBuckets = 4096;

v1::BucketDetail DescribeOwnership(const bucket::StateMachine& state, std::uint32_t number,
                                   bool with_marks) {
  v1::BucketDetail detail;
  const std::optional<bucket::Row> row = state.FindRow(number);
  if (row) {
    *detail.mutable_row() = bucket::ToProto(number, *row);
    const auto sent = state.outgoing().find(row->transfer);
    detail.set_peer(
        (sent != state.outgoing().end() ? sent->second.target : row->transfer.source).value());
  }
  if (with_marks || !row)
    *detail.mutable_marks() = bucket::ToProto(number, state.FindMarks(number));
  return detail;
}

v1::BucketDetail DescribeBucket(Shard& shard, std::uint32_t number, bool with_marks) {
  const bucket::StateMachine& state = shard.state();
  v1::BucketDetail detail = DescribeOwnership(state, number, with_marks);
  if (!detail.has_row()) return detail;
  const auto range = store::BucketRange({state.level(), number}, state.bucket_count());
  detail.set_approximate_bytes(shard.store().ApproximateBytes(range.begin, range.end));
  const FunctionRefs& refs = shard.calls().functions().refs();
  detail.set_refs_ro(shard.calls().scans().RefsOf(number) +
                     refs.CountOf(state.modulus(), number, /*read_only=*/true));
  detail.set_refs_rw(refs.CountOf(state.modulus(), number, /*read_only=*/false));
  return detail;
}

void ListHistory(const bucket::StateMachine& state, std::uint32_t from, std::uint32_t limit,
                 v1::BucketsInfoResponse* out) {
  std::optional<std::uint32_t> number = state.buckets().NextKnown(from);
  for (; number && limit > 0; number = state.buckets().NextKnown(*number + 1), --limit) {
    *out->add_buckets() = DescribeOwnership(state, *number, /*with_marks=*/true);
  }
  out->set_next_bucket(number ? *number : state.modulus());
  // It takes a scan of all buckets, so only the last page has it.
  if (!number) out->set_highest_epoch(state.buckets().HighestEpoch().value());
}

// A later repair must be able to tell this decision from a move, whichever client has made it.
std::uint64_t EndOfGeneration(std::uint64_t epoch) {
  if (epoch == 0 || epoch >= bucket::kEpochEnd) return epoch;  // Apply rejects both.
  return (epoch / placement::kEpochsPerGeneration + 1) * placement::kEpochsPerGeneration - 1;
}

v1::TransferStep::Kind ManualStep(const v1::ReleaseQuarantineRequest& request, bool sent) {
  using Step = v1::TransferStep;
  if (request.to_quarantine()) return Step::QUARANTINE;
  if (request.to_active()) return sent ? Step::TAKE_BACK : Step::SERVE;
  return sent ? Step::SOURCE_GARBAGE : Step::TARGET_GARBAGE;
}

}  // namespace

Result<v1::BucketsInfoResponse> DescribeBuckets(Shard& shard,
                                                const v1::BucketsInfoRequest& request) {
  const bucket::StateMachine& state = shard.state();
  v1::BucketsInfoResponse out;
  out.set_level(state.level());
  out.set_applied_index(state.applied_index().value());
  out.set_topology_version(state.topology().version());
  const auto add = [&](std::uint32_t number) {
    *out.add_buckets() = DescribeBucket(shard, number, request.with_marks());
  };
  if (request.has_bucket()) {
    // A coarser question is answered with all of its parts, a finer one with the bucket it lies in.
    const std::uint64_t asked = std::uint64_t{state.bucket_count()}
                                << std::min<std::uint32_t>(request.level(), 32);
    if (request.bucket() >= asked) {
      return Status(Code::kOutOfRange, Reason::kBucketOutOfRange,
                    "bucket " + std::to_string(request.bucket()) + " is out of range: there are " +
                        std::to_string(asked) + " at that level");
    }
    const std::uint64_t step = std::min<std::uint64_t>(asked, state.modulus());
    for (std::uint64_t b = request.bucket() % step; b < state.modulus(); b += step) {
      add(static_cast<std::uint32_t>(b));
    }
    out.set_total(static_cast<std::uint64_t>(out.buckets_size()));
    out.set_highest_epoch(state.buckets().HighestEpoch().value());
    return out;
  }
  const std::uint32_t limit = request.limit() == 0 ? kDefaultBucketPage : request.limit();
  if (request.has_history_from()) {
    ListHistory(state, request.history_from(), std::min(limit, kMaxHistoryPage), &out);
    return out;
  }
  std::uint64_t seen = 0;
  for (const auto& [number, row] : state.rows()) {
    if (request.status() != v1::BUCKET_NONE &&
        static_cast<int>(row.status) != static_cast<int>(request.status()))
      continue;
    if (seen++ >= request.offset() && out.buckets_size() < static_cast<int>(limit)) add(number);
  }
  out.set_total(seen);
  return out;
}

Result<v1::Control> ReleaseEntry(const Shard& shard, const v1::ReleaseQuarantineRequest& request) {
  const bucket::StateMachine& state = shard.state();
  // A member that runs an older program would stop at the entry.
  if ((request.to_quarantine() || !request.more().empty()) && state.version() < kRollbackFormat) {
    return FailedPrecondition(Reason::kFormatTooOld, "this kind of release needs data format 6",
                              {.number = state.version()});
  }
  if (request.more_size() > kMaxMoreBuckets) {
    return InvalidArgument("a release is limited to 4,096 further buckets", Reason::kTooLarge);
  }
  v1::Control control;
  const std::optional<bucket::Row> row =
      request.level() == state.level() ? state.FindRow(request.bucket()) : std::nullopt;
  const bool sent = row && row->status == bucket::RowStatus::kSent;
  if (request.more().empty() && (sent || (row && row->status == bucket::RowStatus::kReceiving))) {
    // What the protocol can still end is not taken from it.
    if (!shard.resharding().NeedsDecision(row->transfer)) {
      return FailedPrecondition(
          Reason::kTransferPending,
          "transfer " + ToString(row->transfer) +
              " is in progress and will finish automatically. Only buckets named in a LOST_BUCKETS "
              "or HELD_TRANSFER alert can be released manually",
          {.text = ToString(row->transfer)});
    }
    control.mutable_step()->set_kind(ManualStep(request, sent));
    *control.mutable_step()->mutable_id() = ToProto(row->transfer);
    control.mutable_step()->set_own_seen(EndOfGeneration(request.own_seen()));
    return control;
  }
  if (request.to_quarantine()) {
    return FailedPrecondition(
        Reason::kBucketInvalidUpdate,
        "only the buckets of one SENT or RECEIVING transfer can be quarantined");
  }
  v1::ReleaseQuarantine& release = *control.mutable_release();
  release.set_bucket(request.bucket());
  release.set_level(request.level());
  release.set_to_active(request.to_active());
  release.set_own_seen(EndOfGeneration(request.own_seen()));
  *release.mutable_more() = request.more();
  // In an older format, no refill can precede this entry.
  if (request.has_refill_run() && state.version() >= kRefillFormat) {
    release.set_refill_run(request.refill_run());
  }
  return control;
}

}  // namespace etalon::storage
