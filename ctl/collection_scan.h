// Reads every record of a collection with the resumable scan (see ScanArgs.position).
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "common/status.h"
#include "etalon/v1/router.pb.h"

namespace etalon::ctl {

// Pages of the largest size must fit into a router's reply queue together.
inline constexpr std::uint32_t kPagesInFlight = 8;

// Starts a read without blocking. `done` runs once, on any thread, after the last retry.
using StartRead =
    std::function<void(v1::ClientCall call, std::function<void(Result<std::string>)> done)>;
// `fraction` is the part of the buckets that is finished.
using PageHandler = std::function<Status(const v1::ScanResult& page, double fraction)>;

// Passes each page of `space` (empty: all spaces) to `handle`, on the calling thread. Returns the
// first failure once no read is in flight any more. UNIMPLEMENTED if a storage is too old.
Status ScanCollection(std::uint32_t bucket_count, const std::string& space, const StartRead& read,
                      const PageHandler& handle);

}  // namespace etalon::ctl
