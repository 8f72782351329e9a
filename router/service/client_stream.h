#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "common/ids.h"
#include "rpc/server_stream.h"

namespace etalon::router {

// Router.Pipe: each frame of calls is one message to the node, which answers with frames of
// replies. While too many calls or bytes of this client are unanswered, or its replies are not
// read, its stream is not read either. A call that the user's grants do not allow fails alone.
class ClientStream final : public rpc::ServerStream {
 public:
  ClientStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
               CollectionId collection);

 private:
  rpc::Frame ForNode(rpc::Frame calls) override;
  SendResult AnswerLocked(std::string_view message) override;
  bool BusyLocked() const override;
  bool QuietLocked() const override { return unanswered_ == 0 && ServerStream::QuietLocked(); }

  // Returns the calls that the caller may make, and answers the others.
  rpc::Frame AuthorizeLocked(const rpc::Frame& calls);

  const CollectionId collection_;
  std::size_t unanswered_ = 0;  // calls
  std::size_t unanswered_bytes_ = 0;
};

}  // namespace etalon::router
