// Sends the messages of a FeedPublisher to its subscribers. Only a leader with a lease feeds.
#pragma once

#include "common/status.h"
#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/feed_publisher.h"
#include "storage/node/membership/replica_state.h"

namespace etalon::storage {

class FeedDriver {
 public:
  // `replica` must outlive the instance.
  FeedDriver(const NodeResources& node, ReplicaState& replica)
      : env_(node.env), identity_(node.identity), replica_(replica) {}

  // For the events that send nothing.
  FeedPublisher& publisher() { return publisher_; }

  // Only while the replica is formed.
  void OnSubscribe(const NodeName& from, const v1::FeedSubscribe& request);
  // As in FeedPublisher. A subscriber whose link rejects a message is dropped.
  void Flush();
  void Close(const Status& why);

 private:
  FeedPublisher::View View() const {
    return FeedPublisher::ViewOf(replica_.State(), replica_.term());
  }
  void Reject(const NodeName& from, const v1::FeedSubscribe& request, const Status& why);
  void Send(const NodeName& to, v1::FeedMessage feed);

  Env& env_;
  const Identity& identity_;
  ReplicaState& replica_;
  FeedPublisher publisher_;
};

}  // namespace etalon::storage
