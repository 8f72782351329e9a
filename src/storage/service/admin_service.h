#pragma once

#include <memory>
#include <utility>

#include "common/ids.h"
#include "etalon/v1/admin.pb.h"
#include "rpc/endpoint.h"
#include "rpc/methods.h"

namespace etalon::storage {

// Every method of Admin is an admin_call to the node and its admin_reply back. The caller's
// deadline (10 s without one) goes along as timeout_millis; at the deadline the caller is answered
// whatever the node does.
class AdminService final : public rpc::Service {
 public:
  AdminService(std::shared_ptr<rpc::Endpoint> endpoint, CollectionId collection)
      : endpoint_(std::move(endpoint)), collection_(collection) {}
  void AddTo(rpc::Methods* methods) override;

 private:
  // A method whose request is the part of AdminRequest that `field` gives, and whose response is
  // the part of the node's AdminResponse that has its type.
  template <class Request, class Response>
  void Add(rpc::Methods* methods, const char* name, Request* (v1::AdminRequest::*field)());

  const std::shared_ptr<rpc::Endpoint> endpoint_;
  const CollectionId collection_;
};

}  // namespace etalon::storage
