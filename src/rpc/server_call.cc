#include "rpc/server_call.h"

#include <utility>

#include "rpc/endpoint.h"
#include "rpc/listener.h"

namespace etalon::rpc {
namespace {

// A smaller message delays a ping by at most a second, even at 1 Mbit/s.
constexpr std::size_t kLargeMessageBytes = std::size_t{128} << 10;

}  // namespace

Status DroppedAfterStall() {
  return Unavailable(
      Reason::kOutcomeUnknown,
      "the server was paused and has dropped its buffered writes: retry with the same request ID");
}

std::string MetadataOf(const grpc::ServerContextBase& context, const char* name) {
  const auto found = context.client_metadata().find(name);
  return found == context.client_metadata().end()
             ? std::string()
             : std::string(found->second.data(), found->second.size());
}

ServerCall::ServerCall(std::unique_ptr<Incoming> incoming) : incoming_(std::move(incoming)) {
  incoming_->owner_ = this;
  ++incoming_->queue.users;
}

bool ServerCall::CloseConnectionIfStale(Endpoint& endpoint) {
  return endpoint.PollStalls() != 0 && incoming_->listener &&
         incoming_->listener->CloseIfStale(context().peer());
}

void ServerCall::AllowTimeToRead(std::size_t bytes) {
  if (incoming_->slow_reader) incoming_->listener->AllowTimeToRead(context().peer(), bytes);
}

void ServerCall::StartSendInitialMetadata() {
  Hold();
  incoming_->stream.SendInitialMetadata(ended_.tag());
}

void ServerCall::StartRead(grpc::ByteBuffer* into) {
  Hold();
  incoming_->stream.Read(into, read_.tag());
}

void ServerCall::StartReadLast(grpc::ByteBuffer* into) {
  AtLast([this, into] { StartRead(into); });
}

void ServerCall::StartWrite(const grpc::ByteBuffer* message) {
  if (message->Length() >= kLargeMessageBytes) AllowTimeToRead(message->Length());
  Hold();
  incoming_->stream.Write(*message, written_.tag());
}

void ServerCall::Finish(const grpc::Status& status) {
  incoming_->stream.Finish(status, ended_.tag());
}

void ServerCall::Finish(const grpc::ByteBuffer& response) {
  if (response.Length() >= kLargeMessageBytes) AllowTimeToRead(response.Length());
  incoming_->stream.WriteAndFinish(response, grpc::WriteOptions(), grpc::Status::OK, ended_.tag());
}

void ServerCall::Over() {
  if (incoming_->context.IsCancelled()) OnCancel();
  Release();
}

void ServerCall::ReadDone(bool ok) {
  OnReadDone(ok);
  Release();
}

void ServerCall::WriteDone(bool ok) {
  OnWriteDone(ok);
  Release();
}

void ServerCall::Release() {
  if (--open_ > 0) return;
  ServerQueue& queue = incoming_->queue;  // OnDone may be the end of this
  OnDone();
  --queue.users;
}

}  // namespace etalon::rpc
