#pragma once

#include <memory>
#include <utility>

#include "common/ids.h"
#include "etalon/v1/router.pb.h"
#include "rpc/endpoint.h"
#include "rpc/methods.h"

namespace etalon::router {

struct ReplyReserve;

// Every unary method of Router is a client_request to the node and its client_reply back; Pipe
// carries many calls at once (client_stream.h). A caller's deadline shortens the time-out that the
// request names; at the deadline (10 s without one) the caller is answered whatever the node does.
// Failures of methods whose response has a status stand there, except that a call without the
// grants that it needs fails with a gRPC status.
class RouterService final : public rpc::Service {
 public:
  RouterService(std::shared_ptr<rpc::Endpoint> endpoint, CollectionId collection,
                std::shared_ptr<ReplyReserve> reserve = nullptr)
      : endpoint_(std::move(endpoint)), collection_(collection), reserve_(std::move(reserve)) {}
  void AddTo(rpc::Methods* methods) override;

 private:
  // A method whose request is the part of ClientRequest that `field` gives, and whose response is
  // `part` of the node's ClientResponse.
  template <class Request, class Response>
  void Add(rpc::Methods* methods, const char* name, Request* (v1::ClientRequest::*field)(),
           v1::ClientResponse::ResponseCase part, Response* (v1::ClientResponse::*get)());

  const std::shared_ptr<rpc::Endpoint> endpoint_;
  const CollectionId collection_;
  const std::shared_ptr<ReplyReserve> reserve_;
};

}  // namespace etalon::router
