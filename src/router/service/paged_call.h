// Drives a Pager for one gRPC call: reads the request, exchanges the pager's requests and responses
// with the node, and writes its messages one at a time.
#pragma once

#include <grpcpp/alarm.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/time.h"
#include "router/call/pager.h"
#include "rpc/endpoint.h"
#include "rpc/server_call.h"

namespace etalon::router {

// The requests, results and unwritten messages of all paged calls. It is used only on the loop.
struct PagedMemory {
  std::size_t max_bytes = 0;  // A call that grows while the total is higher fails with OVERLOADED.
  std::size_t bytes = 0;
};

// What the calls of one method share. It is used only on the loop.
struct PagedMethod {
  std::function<Result<std::unique_ptr<Pager>>(grpc::ByteBuffer* request)> create;
  // A unary call without a deadline gets the default timeout as a whole. In a stream, each request
  // to the node gets it.
  bool unary = false;
  std::size_t max_calls = 0;  // Further calls fail with OVERLOADED.
  // A call ends with UNAVAILABLE when its client does not take a message for this long.
  Duration max_stall = Duration::zero();
  // Its calls are long and mostly idle. They check their client less often, but give it less time
  // while more than half of the memory is in use.
  bool long_lived = false;
  std::size_t calls = 0;  // In progress and not parked.
  std::shared_ptr<PagedMemory> memory;
};

class PagedCall final : public rpc::ServerCall,
                        public rpc::Sink,
                        public std::enable_shared_from_this<PagedCall> {
 public:
  static void Start(std::shared_ptr<rpc::Endpoint> endpoint, std::shared_ptr<PagedMethod> method,
                    std::unique_ptr<Incoming> call);
  // For Start.
  PagedCall(std::shared_ptr<rpc::Endpoint> endpoint, std::shared_ptr<PagedMethod> method,
            std::unique_ptr<Incoming> call);

  SendResult Push(std::string_view message) override;
  void BeginClose() override;
  void OnStall() override;
  std::string User() const override { return caller().name; }
  void SetParked(std::size_t calls, std::size_t bytes, std::string_view shard) override;

 private:
  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

  Status Admit();
  // Updates this call's share of PagedMemory.
  void CountBytes();
  // Does the same, and fails if the share has grown and the total is above the limit.
  Status CheckGrowth();
  // Does everything that the pager is ready for.
  void Pump();
  // Checks each request against the caller's current grants, which may change during the call.
  void SendRequests();
  // Gives the pager the response to one of its requests.
  void OnResponse(v1::ClientResponse response);
  // For the next request to the node. Zero when the call's deadline has passed.
  std::uint32_t TimeoutMillis();
  // Keeps calls that wait for an unresponsive shard to half of PagedMemory.
  void YieldMemoryIfParked(SteadyTime now);
  void ArmTick();
  void OnTick(bool fired);
  // Ends the call without waiting for the client to take the message being written.
  void End(const Status& why);

  const std::shared_ptr<rpc::Endpoint> endpoint_;
  const std::shared_ptr<PagedMethod> method_;
  const SteadyTime began_;
  std::shared_ptr<PagedCall> self_;  // Until OnDone.
  NodeName address_;                 // Empty unless the call was admitted.
  std::unique_ptr<Pager> pager_;     // From the request until the end.
  grpc::ByteBuffer buffer_;          // The request, and then the message being written.
  std::size_t request_bytes_ = 0;
  std::size_t counted_bytes_ = 0;  // This call's share of PagedMemory.
  std::optional<SteadyTime> writing_since_;
  std::optional<Status> end_;
  std::optional<SteadyTime> parked_since_;
  std::string parked_for_;  // The name of a shard.
  bool writes_ = false;     // A request that writes has gone to the node.
  bool pump_due_ = false;
  bool stopping_ = false;
  grpc::Alarm alarm_;
  rpc::Tag<PagedCall, &PagedCall::OnTick> tick_{this};
};

}  // namespace etalon::router
