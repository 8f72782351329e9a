#include "tests/access/raw_call.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/check.h"

namespace etalon::access_test {

RawCall::RawCall(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                 const CallOptions& options) {
  context_.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(1));
  context_.set_wait_for_ready(options.wait_for_ready);
  for (const auto& [key, value] : options.metadata) context_.AddMetadata(key, value);
  stream_ = grpc::GenericStub(channel).PrepareCall(&context_, method, &queue_);
  stream_->StartCall(this);
  writable_ = Await();
}

RawCall::~RawCall() {
  if (!finished_) {
    context_.TryCancel();
    Finish();
  }
  queue_.Shutdown();
  Await();
}

bool RawCall::Await() {
  void* tag = nullptr;
  bool ok = false;
  return queue_.Next(&tag, &ok) && ok;
}

void RawCall::Write(const std::string& message) {
  if (!writable_) return;
  const grpc::Slice slice(message);
  stream_->Write(grpc::ByteBuffer(&slice, 1), this);
  writable_ = Await();
}

std::optional<std::string> RawCall::Read() {
  grpc::ByteBuffer buffer;
  stream_->Read(&buffer, this);
  grpc::Slice slice;
  if (!Await() || !buffer.DumpToSingleSlice(&slice).ok()) return std::nullopt;
  return std::string(slice.begin(), slice.end());
}

Outcome RawCall::Finish() {
  finished_ = true;
  if (writable_) {
    stream_->WritesDone(this);
    Await();
  }
  Outcome outcome;
  while (std::optional<std::string> response = Read()) {
    outcome.responses.push_back(*std::move(response));
  }
  grpc::Status status;
  stream_->Finish(&status, this);
  Await();
  outcome.code = status.error_code();
  outcome.message = status.error_message();
  outcome.from_server = status.ok() || !status.error_details().empty() ||
                        context_.GetServerTrailingMetadata().contains("etalon-status-bin");
  return outcome;
}

Outcome CallOnce(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                 const std::string& request, const CallOptions& options) {
  RawCall call(channel, method, options);
  call.Write(request);
  return call.Finish();
}

std::string RequestOf(const std::string& method, const std::string& text) {
  namespace pb = google::protobuf;
  std::string name = method.substr(1);
  std::ranges::replace(name, '/', '.');
  const pb::MethodDescriptor* found = pb::DescriptorPool::generated_pool()->FindMethodByName(name);
  ETALON_CHECK(found != nullptr, "the test names an unknown method");
  const std::unique_ptr<pb::Message> request(
      pb::MessageFactory::generated_factory()->GetPrototype(found->input_type())->New());
  ETALON_CHECK(pb::TextFormat::ParseFromString(text, request.get()), "the request is invalid");
  return request->SerializeAsString();
}

}  // namespace etalon::access_test
