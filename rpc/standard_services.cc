#include "rpc/standard_services.h"

#include <google/protobuf/descriptor.pb.h>

#include <set>
#include <string>
#include <utility>

#include "common/status.h"
#include "grpc/health/v1/health.pb.h"
#include "grpc/reflection/v1alpha/reflection.pb.h"
#include "rpc/frames.h"
#include "rpc/status_mapping.h"

namespace etalon::rpc {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;
using grpc::reflection::v1alpha::ServerReflectionRequest;
using grpc::reflection::v1alpha::ServerReflectionResponse;

class HealthCall final : public ServerCall {
 public:
  HealthCall(std::unique_ptr<Incoming> call, const Methods& methods, bool serving)
      : ServerCall(std::move(call)), methods_(methods), serving_(serving) {
    StartRead(&message_);
  }

 private:
  void OnReadDone(bool ok) override {
    HealthCheckRequest request;
    if (!ok || !Decode(&message_, &request)) {
      return Finish(ToGrpc(InvalidArgument("the request cannot be parsed"), context()));
    }
    const bool live = request.service() == kLiveness;
    if (!live && !request.service().empty() && methods_.Services().count(request.service()) == 0) {
      return Finish(ToGrpc(NotFound("unknown service"), context()));
    }
    HealthCheckResponse response;
    response.set_status(serving_ || live ? HealthCheckResponse::SERVING
                                         : HealthCheckResponse::NOT_SERVING);
    Finish(Encode(response));
  }
  void OnDone() override { delete this; }

  const Methods& methods_;
  const bool serving_;
  grpc::ByteBuffer message_;
};

// The file and all that it imports, each once.
void AddFile(const google::protobuf::FileDescriptor* file, std::set<std::string>* added,
             grpc::reflection::v1alpha::FileDescriptorResponse* out) {
  if (!added->insert(file->name()).second) return;
  google::protobuf::FileDescriptorProto proto;
  file->CopyTo(&proto);
  out->add_file_descriptor_proto(proto.SerializeAsString());
  for (int i = 0; i < file->dependency_count(); ++i) AddFile(file->dependency(i), added, out);
}

ServerReflectionResponse Answer(const Methods& methods, const ServerReflectionRequest& request) {
  ServerReflectionResponse response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  const auto* pool = google::protobuf::DescriptorPool::generated_pool();
  const google::protobuf::FileDescriptor* file = nullptr;
  grpc::StatusCode code = grpc::StatusCode::NOT_FOUND;
  switch (request.message_request_case()) {
    case ServerReflectionRequest::kListServices:
      for (const std::string& service : methods.Services()) {
        response.mutable_list_services_response()->add_service()->set_name(service);
      }
      return response;
    case ServerReflectionRequest::kFileByFilename:
      file = pool->FindFileByName(request.file_by_filename());
      break;
    case ServerReflectionRequest::kFileContainingSymbol:
      file = pool->FindFileContainingSymbol(request.file_containing_symbol());
      break;
    case ServerReflectionRequest::kFileContainingExtension:
    case ServerReflectionRequest::kAllExtensionNumbersOfType:
    case ServerReflectionRequest::MESSAGE_REQUEST_NOT_SET:
      code = grpc::StatusCode::UNIMPLEMENTED;
      break;
  }
  if (file != nullptr) {
    std::set<std::string> added;
    AddFile(file, &added, response.mutable_file_descriptor_response());
  } else {
    response.mutable_error_response()->set_error_code(code);
    response.mutable_error_response()->set_error_message("no such file or symbol");
  }
  return response;
}

class ReflectionCall final : public ServerCall {
 public:
  ReflectionCall(std::unique_ptr<Incoming> call, const Methods& methods)
      : ServerCall(std::move(call)), methods_(methods) {
    StartRead(&message_);
  }

 private:
  void OnReadDone(bool ok) override {
    ServerReflectionRequest request;
    if (!ok) return Finish(grpc::Status::OK);
    if (!Decode(&message_, &request)) {
      return Finish(ToGrpc(InvalidArgument("the request cannot be parsed"), context()));
    }
    message_ = Encode(Answer(methods_, request));
    StartWrite(&message_);
  }
  void OnWriteDone(bool) override { StartRead(&message_); }
  void OnDone() override { delete this; }

  const Methods& methods_;
  grpc::ByteBuffer message_;
};

}  // namespace

void AddHealth(Methods* methods, std::shared_ptr<const std::atomic<bool>> serving) {
  methods->Add(kHealthCheck, [methods, serving](std::unique_ptr<ServerCall::Incoming> call) {
    new HealthCall(std::move(call), *methods, *serving);
  });
}

void AddReflection(Methods* methods) {
  methods->Add(kReflection, [methods](std::unique_ptr<ServerCall::Incoming> call) {
    new ReflectionCall(std::move(call), *methods);
  });
}

}  // namespace etalon::rpc
