#include "storage/node/feed_driver.h"

#include <chrono>
#include <utility>

#include "proto/wire.h"

namespace etalon::storage {

void FeedDriver::OnSubscribe(const NodeName& from, const v1::FeedSubscribe& request) {
  if (request.cancel()) return publisher_.Unsubscribe(from);
  if (!replica_.IsLeader()) return Reject(from, request, replica_.NotLeader());
  const Deadline deadline = Deadline::After(env_.clock.Now(), std::chrono::seconds(1));
  replica_.ReadBarrier(deadline, [this, from, request](Status status) {
    if (status.ok() && !replica_.IsLeader()) status = replica_.NotLeader();
    if (!status.ok()) return Reject(from, request, status);
    Flush();  // older subscribers first: the new one's list already has what they are about to be
              // told
    Send(from, publisher_.Subscribe(from, request, View(), env_.clock.Now()));
  });
}

void FeedDriver::Flush() {
  if (!replica_.IsLeader() || !replica_.HasLease()) return;
  for (auto& out : publisher_.Flush(View(), env_.clock.Now())) Send(out.to, std::move(out.message));
}

void FeedDriver::Close(const Status& why) {
  for (auto& out : publisher_.Close(why, identity_.shard)) Send(out.to, std::move(out.message));
}

void FeedDriver::Reject(const NodeName& from, const v1::FeedSubscribe& request, const Status& why) {
  v1::FeedMessage refusal;
  refusal.set_subscription(request.subscription());
  refusal.set_shard(identity_.shard.value());
  *refusal.mutable_status() = ToProto(why);
  Send(from, std::move(refusal));
}

void FeedDriver::Send(const NodeName& to, v1::FeedMessage feed) {
  v1::NodeMessage message;
  message.set_collection(identity_.collection.value());
  *message.mutable_feed() = std::move(feed);
  if (env_.net.Send(to, Lane::kControl, message.SerializeAsString()) != SendResult::kQueued)
    publisher_.Dropped(to);
}

}  // namespace etalon::storage
