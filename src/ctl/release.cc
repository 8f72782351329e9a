#include <fmt/format.h>

#include <algorithm>

#include "ctl/commands.h"

namespace etalon::ctl {
namespace {

Result<v1::BucketsInfoResponse> Ask(Target& target, const Replica& leader, BucketId bucket) {
  v1::BucketsInfoRequest request;
  request.set_bucket(bucket.number);
  request.set_level(bucket.level);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(leader));
  return storage->BucketsInfo(request, target.timeout());
}

// The highest epoch that any shard knows of: what is served again has to stand above every other
// copy. Who does not answer may have one, so everybody must; a bucket that is `lost` nobody may
// have.
Result<std::uint64_t> HighestEpoch(Target& target, BucketId bucket, bool lost) {
  std::uint64_t highest = 0;
  for (const std::string& shard : target.Shards()) {
    ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(shard));
    ETALON_ASSIGN_OR_RETURN(const v1::BucketsInfoResponse answer, Ask(target, *leader, bucket));
    highest = std::max(highest, answer.highest_epoch());
    for (const v1::BucketDetail& b : answer.buckets()) {
      if (lost && b.has_row()) {
        return FailedPrecondition(Reason::kBucketInvalidUpdate,
                                  shard + " has bucket " + BucketName(bucket, target.levels()) +
                                      " (" + v1::BucketStatus_Name(b.row().status()).substr(7) +
                                      "), so it is not lost");
      }
    }
  }
  return highest;
}

// How many buckets the open transfer of this one has; 0: there is none. A set may be of a lower
// level than the shard's: that of the shard which sent it.
int SetSize(const v1::InfoResponse& info, std::uint32_t bucket) {
  for (const v1::TransferInfo& transfer : info.transfers()) {
    const std::uint32_t up = info.level() - transfer.level();
    const auto& set = transfer.buckets();
    if (std::find(set.begin(), set.end(), bucket % (info.modulus() >> up)) != set.end())
      return set.size() << up;
  }
  return 0;
}

}  // namespace

Status ReleaseBucket(Target& target, Format format, const std::string& name,
                     const std::string& shard, bool serve, bool confirmed) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(shard));
  ETALON_ASSIGN_OR_RETURN(const BucketId bucket, target.Bucket(name));
  ETALON_RETURN_IF_ERROR(CheckWhole(bucket, shard, leader->info->level(), target.levels()));
  ETALON_ASSIGN_OR_RETURN(const v1::BucketsInfoResponse here, Ask(target, *leader, bucket));
  v1::ReleaseQuarantineRequest request;
  request.set_bucket(bucket.number);
  request.set_level(bucket.level);
  request.set_to_active(serve);
  const std::string called = BucketName(bucket, target.levels());
  const bool missing = here.buckets_size() == 1 && !here.buckets(0).has_row();
  if (serve) {
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t highest, HighestEpoch(target, bucket, missing));
    request.set_own_seen(highest);
  }
  if (missing && serve && !confirmed) {
    return FailedPrecondition(Reason::kNone, "no shard has bucket " + called +
                                                 ", so its data is lost. To recreate it empty on " +
                                                 shard + ", repeat with --yes-lose-data");
  }
  const int set = SetSize(*leader->info, bucket.number);
  if (set > 0 && !serve && !confirmed) {
    return FailedPrecondition(
        Reason::kNone,
        "bucket " + called + " belongs to a transfer of " + Count(set, "bucket") +
            ", all of which would be deleted on " + shard +
            ". If another shard has them or the data is not needed, repeat with --yes-lose-data");
  }
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*leader));
  ETALON_RETURN_IF_ERROR(storage->ReleaseQuarantine(request, target.timeout()));
  const std::string state = !serve    ? "being deleted"
                            : missing ? "active and empty"
                                      : "active again";
  PrintResult(
      format,
      fmt::format("bucket {} on {} is {}{}", called, shard, state,
                  set > 1 ? fmt::format(", as are all {} buckets of its transfer", set) : ""),
      {{"bucket", bucket.number},
       {"level", bucket.level},
       {"shard", shard},
       {"buckets", std::max(set, 1)},
       {"served", serve}});
  return OkStatus();
}

}  // namespace etalon::ctl
