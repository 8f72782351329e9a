#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string_view>

#include "common/ids.h"
#include "router/service/call_stream.h"

namespace etalon::router {

// Router.Pipe: each frame of calls is one message to the node, which answers with frames of
// replies. A call that the user's grants do not allow fails alone.
class ClientStream final : public CallStream {
 public:
  ClientStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
               CollectionId collection, std::shared_ptr<ReplyReserve> reserve);

  bool Retries() const override { return false; }
  // Ends the stream if its client does not read and has asked for more than the queue can hold.
  void OnReadsHeld(std::chrono::steady_clock::time_point now, std::size_t expected_bytes) override;

 private:
  rpc::Frame ForNode(rpc::Frame calls) override;
  SendResult AnswerLocked(std::string_view message) override;
  grpc::Status FinalStatusLocked(const Status& why) override;

  // Returns the calls that the caller may make, and answers the others.
  rpc::Frame AuthorizeLocked(const rpc::Frame& calls);

  const CollectionId collection_;
};

}  // namespace etalon::router
