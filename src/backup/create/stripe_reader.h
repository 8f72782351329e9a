// Reads a stripe with one read on each of its shards, however often they take turns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "backup/create/packing.h"
#include "common/status.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

// Completes and sends a request that has only its buckets and the number of its page.
using StripePages =
    std::function<Result<v1::ReadBucketResponse>(std::size_t shard, v1::ReadBucketRequest request)>;

// Passes the stripe's records to `cutter` in key order, and holds one page of each shard. It fails
// unless each shard serves all of its runs.
Status ReadStripe(const Stripe& stripe, std::uint32_t bucket_count, const StripePages& pages,
                  FileCutter& cutter);

}  // namespace etalon::backup
