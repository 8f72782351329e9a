// The logic of a typed call that takes several requests to the node, such as Scan or Watch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"

namespace etalon::router {

// A pure state machine. Whenever the client can take a message, the driver calls TakeMessage, and
// after that and after each response it calls TakeRequests. A pager requests only what it has space
// for, so a client that does not read stops it.
class Pager {
 public:
  virtual ~Pager() = default;

  // New requests for the node. Each has its own ID. The driver sets its timeout, but never
  // extends one that a map call already has.
  virtual std::vector<v1::ClientRequest> TakeRequests(SteadyTime now) = 0;
  // The response to one of them, in any order.
  virtual void OnResponse(SteadyTime now, v1::ClientResponse response) = 0;
  // The next serialized message for the client, if one is ready.
  virtual std::optional<std::string> TakeMessage() = 0;
  // The router is stopping. The call ends with `why`, unless it is better finished.
  virtual void Stop(const Status& why) = 0;
  // Discards the results that the client has not taken. The call ends with `why`, or with
  // OUTCOME_UNKNOWN if resuming it would repeat a write.
  virtual void Abort(const Status& why) = 0;
  // The size of the results that the client has not taken.
  virtual std::size_t HeldBytes() const = 0;
  // A request that the caller's grants must allow at the time of each message, if there is one.
  virtual std::optional<v1::ClientRequest> Permit() const { return std::nullopt; }

  // The call's status, set once no more messages follow.
  const std::optional<Status>& end() const { return end_; }

 protected:
  // The first status stands.
  void End(Status status) {
    if (!end_) end_ = std::move(status);
  }

 private:
  std::optional<Status> end_;
};

// A request whose response tells the collection's bucket count.
v1::ClientRequest BucketCountRequest(std::uint64_t id);

struct BucketCount {
  std::uint32_t count = 0;  // spec.bucketCount
  std::uint32_t level = 0;  // Of the router's table.
};
Result<BucketCount> ReadBucketCount(const v1::ClientResponse& response);

// OUT_OF_RANGE/BUCKET_OUT_OF_RANGE unless `bucket` is below `count`.
Status CheckBaseBucket(std::uint32_t bucket, std::uint32_t count);

// The result of the ClientCall that `response` answers, or its failure.
Result<std::string> TakeCallResult(v1::ClientResponse* response);

}  // namespace etalon::router
