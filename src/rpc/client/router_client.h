#pragma once

#include <memory>
#include <string>

#include "common/deployment.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"
#include "etalon/v1/topology.pb.h"
#include "security/credentials.h"

namespace etalon::rpc {

// One router, as programs ask it: blocking, each call with a time-out (DEADLINE_EXCEEDED after it).
// What may be repeated is sent once more when the connection had broken; all else the router tries
// again. UNAVAILABLE/UNREACHABLE_REPLICASET: ask again, here or elsewhere; a write without request
// ID of which nobody knows whether it was applied is OUTCOME_UNKNOWN instead. Threads: any. For
// many calls at once: RouterPipe.
class RouterClient {
 public:
  // Calls fail with FAILED_PRECONDITION if the process at `address` is not `addressee`.
  // Without `credentials`, the connection is plaintext.
  explicit RouterClient(const std::string& address, const Addressee& addressee = {},
                        const security::SharedCredentials& credentials = nullptr);
  ~RouterClient();

  // The function's result, serialized.
  Result<std::string> Call(const v1::ClientCall& call, Duration timeout);
  // The response's own status stays in it: there may be results beside it.
  Result<v1::MapCallResponse> MapCall(const v1::MapCallRequest& request, Duration timeout);
  Result<v1::RouteResponse> Route(const v1::Target& target, Duration timeout);
  Result<v1::RouteAllResponse> RouteAll(Duration timeout);
  Result<v1::BucketIdResponse> BucketId(const v1::Target& target, Duration timeout);
  Result<v1::RouterBucketsResponse> BucketsInfo(const v1::RouterBucketsRequest& request,
                                                Duration timeout);
  // `zone`: where it runs, for one that was not told at its start.
  Result<v1::RouterInfoResponse> Info(Duration timeout, const std::string& zone = {});
  Status Sync(Duration timeout);
  Result<v1::DescribeCollectionResponse> DescribeCollection(Duration timeout);
  Status ApplyTopology(const v1::Topology& topology, Duration timeout);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace etalon::rpc
