// Sends the messages of a FeedPublisher to its subscribers. The shard decides when it may feed.
#pragma once

#include "common/status.h"
#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/feed_publisher.h"

namespace etalon::storage {

class FeedDriver {
 public:
  // The arguments must outlive the instance.
  FeedDriver(Env& env, const Identity& identity) : env_(env), identity_(identity) {}

  // For the events that send nothing.
  FeedPublisher& publisher() { return publisher_; }

  // As in FeedPublisher. A subscriber whose link rejects a message is dropped.
  void Subscribe(const NodeName& from, const v1::FeedSubscribe& request,
                 const FeedPublisher::View& view);
  void Flush(const FeedPublisher::View& view);
  void Close(const Status& why);

  void Reject(const NodeName& from, const v1::FeedSubscribe& request, const Status& why);

 private:
  void Send(const NodeName& to, v1::FeedMessage feed);

  Env& env_;
  const Identity& identity_;
  FeedPublisher publisher_;
};

}  // namespace etalon::storage
