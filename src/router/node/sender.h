// Sends a router's messages, each marked with its collection.
#pragma once

#include "env/transport.h"
#include "etalon/v1/peer.pb.h"
#include "router/node/topology.h"

namespace etalon::router {

class Sender {
 public:
  Sender(Transport& net, const LoadedTopology& topology) : net_(net), topology_(topology) {}

  SendResult Send(const NodeName& to, v1::NodeMessage&& message) {
    message.set_collection(topology_.collection().value());
    return net_.Send(to, Lane::kControl, message.SerializeAsString());
  }

 private:
  Transport& net_;
  const LoadedTopology& topology_;
};

}  // namespace etalon::router
