// The streams that a storage serves: Peer.Pipe to other storages, Storage.Pipe and Storage.Call to
// routers. A message that the caller's role may not send ends its stream.
#pragma once

#include <memory>
#include <utility>

#include "common/ids.h"
#include "etalon/v1/call.pb.h"
#include "rpc/endpoint.h"
#include "rpc/methods.h"
#include "rpc/unary.h"

namespace etalon::storage {

// The node sees the name in the caller's certificate as the sender, or without one the name in the
// stream's metadata.
class PeerService final : public rpc::Service {
 public:
  explicit PeerService(std::shared_ptr<rpc::Endpoint> endpoint) : endpoint_(std::move(endpoint)) {}
  void AddTo(rpc::Methods* methods) override;

 private:
  void Pipe(std::unique_ptr<rpc::ServerCall::Incoming> call) const;

  const std::shared_ptr<rpc::Endpoint> endpoint_;
};

// The node sees the stream's or the call's reply address as the sender. Call is a call_frame with
// one call and without a topology version.
class StorageService final : public rpc::Service {
 public:
  StorageService(std::shared_ptr<rpc::Endpoint> endpoint, CollectionId collection)
      : endpoint_(std::move(endpoint)), collection_(collection) {}
  void AddTo(rpc::Methods* methods) override;

 private:
  void Pipe(std::unique_ptr<rpc::ServerCall::Incoming> call) const;
  rpc::Question<v1::CallReply> Call(const grpc::ServerContextBase& context, v1::Call call) const;

  const std::shared_ptr<rpc::Endpoint> endpoint_;
  const CollectionId collection_;
};

}  // namespace etalon::storage
