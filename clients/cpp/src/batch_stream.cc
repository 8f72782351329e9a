#include "batch_stream.h"

#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "errors.h"

namespace etalon::client::internal {
namespace {

constexpr std::size_t kMaxBatchBytes = std::size_t{1} << 20;
// An upper bound on what AppendRequest adds to a call's body.
constexpr std::size_t kFramingBytes = 24;
constexpr std::chrono::seconds kDrainGrace{1};

void AppendVarint(std::uint64_t value, std::string* out) {
  for (; value >= 0x80; value >>= 7) out->push_back(static_cast<char>(value | 0x80));
  out->push_back(static_cast<char>(value));
}

// Appends one element of BatchRequest.requests. The caller's thread has serialized the body, so
// each attempt costs the client's thread only a copy.
void AppendRequest(std::uint64_t id, std::chrono::milliseconds timeout, const std::string& body,
                   std::string* batch) {
  constexpr int kTagShift = 3, kLengthDelimited = 2;
  std::string head;
  AppendVarint(api::v1::Request::kIdFieldNumber << kTagShift, &head);
  AppendVarint(id, &head);
  AppendVarint(api::v1::Request::kTimeoutMillisFieldNumber << kTagShift, &head);
  AppendVarint(timeout.count(), &head);
  AppendVarint(api::v1::BatchRequest::kRequestsFieldNumber << kTagShift | kLengthDelimited, batch);
  AppendVarint(head.size() + body.size(), batch);
  batch->append(head).append(body);
}

}  // namespace

BatchStream::BatchStream(Session* session, std::shared_ptr<Router> router, SharedSecret secret,
                         grpc::CompletionQueue* queue, Observer* observer)
    : session_(session),
      router_(std::move(router)),
      secret_(std::move(secret)),
      channel_(router_->Channel(secret_)),
      observer_(observer) {
  session->AddMetadata(secret_, &context_);
  stream_ = grpc::GenericStub(channel_).PrepareCall(&context_, "/etalon.api.v1.Store/Batch", queue);
  stream_->StartCall(&started_event_);
}

void BatchStream::Send(std::deque<CallPtr>* queue, std::size_t max_calls, TimePoint now) {
  std::string batch;
  for (std::size_t count = 0; count < max_calls && !queue->empty(); ++count) {
    const PendingCall& call = *queue->front();
    if (count > 0 && (batch.size() + call.body.size() + kFramingBytes > kMaxBatchBytes ||
                      call.retry.send_limit() <= now)) {
      break;
    }
    AppendRequest(++last_id_, call.retry.AttemptTimeout(now), call.body, &batch);
    earliest_deadline_ = std::min(earliest_deadline_, call.retry.deadline());
    calls_.emplace(last_id_, std::move(queue->front()));
    queue->pop_front();
  }
  Write(batch);
}

void BatchStream::Probe() {
  if (writable() && !std::exchange(probed_, true)) WriteEmptyRequest();
}

void BatchStream::WriteEmptyRequest() {
  std::string batch;
  AppendRequest(0, {}, {}, &batch);
  Write(batch);
}

void BatchStream::Write(const std::string& batch) {
  const grpc::Slice slice(batch);
  writing_ = true;
  stream_->Write(grpc::ByteBuffer(&slice, 1), &written_event_);
}

void BatchStream::Drain() {
  if (!draining()) drain_start_ = Clock::now();
  HalfCloseIfDue();
}

void BatchStream::Cancel() {
  broken_ = true;
  context_.TryCancel();
}

void BatchStream::CancelIfDrained(TimePoint now) {
  if (draining() && !broken_ && calls_.empty() && now - drain_start_ > kDrainGrace) Cancel();
}

std::vector<CallPtr> BatchStream::TakeCalls(TimePoint time) {
  std::vector<CallPtr> taken;
  if (time < earliest_deadline_) return taken;
  earliest_deadline_ = TimePoint::max();
  for (auto it = calls_.begin(); it != calls_.end();) {
    if (it->second->retry.deadline() > time) {
      earliest_deadline_ = std::min(earliest_deadline_, it->second->retry.deadline());
      ++it;
      continue;
    }
    taken.push_back(std::move(it->second));
    it = calls_.erase(it);
  }
  return taken;
}

std::vector<CallPtr> BatchStream::TakeMovableCalls(TimePoint now) {
  std::vector<CallPtr> taken;
  // In any order: the calls are concurrent.
  for (auto& [id, call] : calls_) {
    if (call->retry.MayRetry(now) && !std::exchange(call->moved, true))
      taken.push_back(std::move(call));
  }
  std::erase_if(calls_, [](const auto& entry) { return entry.second == nullptr; });
  return taken;
}

void BatchStream::OnStarted(bool ok) {
  if (!ok) return Finish();
  connected_ = true;
  stream_->Read(&incoming_, &read_event_);
  if (secret_) WriteEmptyRequest();
  HalfCloseIfDue();
}

void BatchStream::OnWritten(bool ok) {
  writing_ = false;
  // After a failed write, the pending read fails too and fetches the status.
  if (!ok) broken_ = true;
  HalfCloseIfDue();
  EndIfDone();
}

void BatchStream::OnRead(bool ok) {
  if (!ok) return Finish();
  api::v1::BatchResponse batch;
  if (!grpc::SerializationTraits<api::v1::BatchResponse>::Deserialize(&incoming_, &batch).ok()) {
    unparsable_ = true;
    Cancel();
    return Finish();
  }
  stream_->Read(&incoming_, &read_event_);
  if (batch.responses_size() > 0) {
    health().OnResponse(Clock::now());
    probed_ = false;
    if (!ready()) session_->secrets()->OnAccepted(secret_);
    accepted_ = true;
  }
  if (batch.closing() && !draining()) {
    Drain();
    observer_->OnClosing(*this);
  }
  for (api::v1::Response& response : *batch.mutable_responses()) {
    if (response.id() != 0) responded_ = true;
    // The call is absent if it has moved or its deadline has passed.
    if (auto node = calls_.extract(response.id()))
      observer_->OnResponse(std::move(node.mapped()), response);
  }
}

void BatchStream::OnFinished(bool /*ok*/) {
  finished_ = true;
  EndIfDone();
}

void BatchStream::HalfCloseIfDue() {
  if (!draining() || !connected_ || writing_ || half_closed_ || broken_) return;
  half_closed_ = true;
  writing_ = true;
  stream_->WritesDone(&written_event_);
}

void BatchStream::Finish() {
  broken_ = true;
  stream_->Finish(&status_, &finished_event_);
}

void BatchStream::EndIfDone() {
  if (!finished_ || writing_) return;
  if (unparsable_) status_ = {grpc::INTERNAL, "cannot parse the router's response"};
  if (status_.ok()) status_ = {grpc::UNAVAILABLE, "the router ended the stream"};
  observer_->OnEnd(*this, FromGrpc(status_));
}

}  // namespace etalon::client::internal
