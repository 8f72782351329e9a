#include "rpc/client_call.h"

namespace etalon::rpc {

void ClientCall::StartCall(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                           grpc::ClientContext* context, ServerQueue& queue) {
  queue_ = &queue;
  ++queue.users;
  call_ = grpc::GenericStub(channel).PrepareCall(context, method, queue.queue.get());
  open_ += 2;
  call_->StartCall(written_.tag());
  call_->ReadInitialMetadata(accepted_.tag());
}

void ClientCall::StartReadLast(grpc::ByteBuffer* into) {
  ++open_;
  queue_->last.push_back([this, into] { call_->Read(into, read_.tag()); });
}

void ClientCall::StartWrite(const grpc::ByteBuffer* message) {
  ++open_;
  call_->Write(*message, written_.tag());
}

void ClientCall::StartWritesDone() {
  ++open_;
  call_->WritesDone(over_.tag());
}

void ClientCall::EndCall() { call_->Finish(&status_, over_.tag()); }

void ClientCall::Accepted(bool ok) {
  OnAccepted(ok);
  Release();
}

void ClientCall::ReadDone(bool ok) {
  OnReadDone(ok);
  Release();
}

void ClientCall::WriteDone(bool ok) {
  OnWriteDone(ok);
  Release();
}

void ClientCall::Release() {
  if (--open_ > 0) return;
  // It lives in memory that the context frees, and a derived class destroys its context first.
  call_.reset();
  ServerQueue& queue = *queue_;  // OnDone may be the end of this
  OnDone(status_);
  --queue.users;
}

}  // namespace etalon::rpc
