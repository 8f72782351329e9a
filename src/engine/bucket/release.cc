// What a person decides for a bucket that no rule settles any more, after a loss of disks
// (docs/internals/transfer.md).
#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "engine/bucket/commands.h"

namespace etalon::bucket {
namespace {

Status NotReleased(const std::string& why) {
  return FailedPrecondition(Reason::kBucketInvalidUpdate, why);
}

}  // namespace

// Any shard may have the bucket, or have had it, at any epoch: this shard alone cannot know what to
// be above.
Result<Epoch> Commands::AboveAll(std::uint64_t own_seen) const {
  if (own_seen == 0) {
    return NotReleased("to reactivate a bucket, specify the highest epoch known to any shard");
  }
  const Epoch highest = std::max(Epoch(own_seen), state_.buckets().HighestEpoch());
  if (highest.value() >= kEpochEnd - 1) {
    return InvalidArgument("there is no epoch above " + std::to_string(highest.value()));
  }
  return highest.Next();
}

Status Commands::Release(const v1::ReleaseQuarantine& command, Position at) {
  ETALON_ASSIGN_OR_RETURN(std::vector<std::uint32_t> buckets,
                          Name(command.bucket(), command.level()));
  std::set<std::uint32_t> named = {command.bucket()};
  for (const std::uint32_t bucket : command.more()) {
    if (!named.insert(bucket).second) continue;
    ETALON_ASSIGN_OR_RETURN(const std::vector<std::uint32_t> parts, Name(bucket, command.level()));
    buckets.insert(buckets.end(), parts.begin(), parts.end());
  }
  std::sort(buckets.begin(), buckets.end());
  std::size_t missing = 0;
  for (const std::uint32_t bucket : buckets) {
    const std::optional<Row> row = state_.FindRow(bucket);
    missing += row ? 0 : 1;
    if (row && row->status != RowStatus::kQuarantined) {
      return NotReleased("bucket " + ToString(BucketId{state_.level(), bucket}) + " is " +
                         std::string(RowStatusName(row->status)) + ", not QUARANTINED");
    }
  }
  if (missing == buckets.size()) return ReleaseMissing(buckets, command);
  if (missing != 0) {
    if (named.size() > 1) return NotReleased("only some of these buckets are on this shard");
    return NotReleased("only some parts of bucket " + std::to_string(command.bucket()) +
                       " are on this shard. Release each part by its own number");
  }
  return ReleaseQuarantined(buckets, command, at);
}

Status Commands::ReleaseQuarantined(const std::vector<std::uint32_t>& buckets,
                                    const v1::ReleaseQuarantine& command, Position at) {
  if (command.to_active()) {
    // The user decided for this copy: whoever has another is the one that learns of a newer owner.
    ETALON_ASSIGN_OR_RETURN(const Epoch epoch, AboveAll(command.own_seen()));
    for (const std::uint32_t bucket : buckets) Own(bucket, epoch);
    return OkStatus();
  }
  // The rows go the way of every GARBAGE: as those of a transfer, here to nobody.
  Outgoing transfer;
  transfer.id = {state_.shard(), at.term, at.index};
  transfer.level = state_.level();
  for (const std::uint32_t bucket : buckets) {
    Row row = *state_.FindRow(bucket);
    row.status = RowStatus::kGarbage;
    row.transfer = transfer.id;
    transfer.set.push_back({bucket, row.epoch});
    state_.SetRow(bucket, row);
  }
  state_.SetOutgoing(std::move(transfer));
  return OkStatus();
}

Status Commands::TakeBack(const Outgoing& sent, std::uint64_t own_seen) {
  ETALON_ASSIGN_OR_RETURN(const Epoch epoch, AboveAll(own_seen));
  const Outgoing transfer = sent;  // which ends here
  for (const BucketEpoch& member : transfer.set) Own(member.bucket, epoch);
  state_.EraseOutgoing(transfer.id);
  SplitTakenBack(transfer);
  return OkStatus();
}

Status Commands::Serve(const Incoming& received, std::uint64_t own_seen) {
  ETALON_ASSIGN_OR_RETURN(const Epoch epoch, AboveAll(own_seen));
  const Incoming transfer = received;
  for (const BucketEpoch& member : state_.Expand(transfer.set, transfer.level)) {
    Own(member.bucket, epoch);
  }
  state_.EraseIncoming(transfer.id);
  return OkStatus();
}

Status Commands::ReleaseMissing(const std::vector<std::uint32_t>& buckets,
                                const v1::ReleaseQuarantine& command) {
  const std::string name = "bucket " + ToString(BucketId{state_.level(), buckets.front()});
  if (!command.to_active()) return NotReleased(name + " is not on this shard");
  if (state_.retired()) return FailedPrecondition(Reason::kShardRetired, "this shard is retired");
  if (command.has_refill_run() && command.refill_run() != state_.refill().run()) {
    return NotReleased("a refill has started meanwhile, so " + name + " may have an owner now");
  }
  ETALON_ASSIGN_OR_RETURN(const Epoch epoch, AboveAll(command.own_seen()));
  std::vector<BucketEpoch> set;
  for (const std::uint32_t bucket : buckets) set.push_back({bucket, epoch});
  DropPartialRefillIn(set);
  DeleteRanges(set);
  for (const std::uint32_t bucket : buckets) Own(bucket, epoch);
  return OkStatus();
}

void Commands::Own(std::uint32_t bucket, Epoch epoch) {
  state_.journal().MarkReset(bucket);  // ACTIVATE replaces this with its arrival.
  Marks marks = state_.FindMarks(bucket);
  marks.own = epoch;
  state_.SetMarks(bucket, marks);
  state_.SetRow(bucket, {.status = RowStatus::kActive, .epoch = epoch});
}

void Commands::QuarantineSet(const std::vector<BucketEpoch>& set) {
  for (const BucketEpoch& member : set) {
    const Epoch epoch = state_.FindRow(member.bucket)->epoch;
    state_.SetRow(member.bucket, {.status = RowStatus::kQuarantined, .epoch = epoch});
    state_.journal().MarkReset(member.bucket);
  }
}

void Commands::SetStatus(const std::vector<BucketEpoch>& set, RowStatus to) {
  for (const BucketEpoch& member : set) {
    Row row = *state_.FindRow(member.bucket);
    row.status = to;
    state_.SetRow(member.bucket, row);
  }
}

}  // namespace etalon::bucket
