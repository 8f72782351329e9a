#include "rpc/stream_pool.h"

#include <utility>

namespace etalon::rpc {

std::shared_ptr<OutgoingStream> StreamPool::Open(OutgoingStream::Options options) {
  options.on_end = [pool = shared_from_this(), then = std::move(options.on_end)](
                       const std::shared_ptr<OutgoingStream>& stream, const Status& why) mutable {
    then(stream, why);
    std::lock_guard lock(pool->mutex_);
    pool->streams_.erase(stream);
    pool->changed_.notify_all();
  };
  std::lock_guard lock(mutex_);  // on_end waits for the insertion below
  if (stopped_) return nullptr;
  std::shared_ptr<OutgoingStream> stream = OutgoingStream::Open(std::move(options));
  streams_.insert(stream);
  return stream;
}

void StreamPool::CancelAll() {
  std::set<std::shared_ptr<OutgoingStream>> streams;
  {
    std::lock_guard lock(mutex_);
    streams = streams_;
  }
  for (const auto& stream : streams) stream->Cancel();
}

bool StreamPool::Stop(Duration limit) {
  {
    std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  CancelAll();
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, limit, [this] { return streams_.empty(); });
}

std::shared_ptr<OutgoingStream> Link::Get(SteadyTime now, Random& random, const Opener& open) {
  if (stream_) {
    // A peer that closes is soon at its address again, in another process; until then it may go on
    // taking streams only to close them, so that alone starts nothing anew.
    if (stream_->established() && !stream_->peer_closes()) backoff_.Reset();
    if (!stream_->usable()) {
      retry_at_ = now + backoff_.Next(random);
      stream_.reset();
    }
  }
  if (!stream_ && now >= retry_at_) stream_ = open();
  return stream_;
}

void Link::Cancel() {
  if (stream_) stream_->Cancel();
}

}  // namespace etalon::rpc
