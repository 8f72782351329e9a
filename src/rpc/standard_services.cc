#include "rpc/standard_services.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>

#include <set>
#include <string>
#include <utility>

#include "common/check.h"
#include "common/status.h"
#include "etalon/v1/services.pb.h"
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

// Tools decode the details of an error with the types that reflection knows. This one is not in the
// generated pool, where it would collide with any library that links Google's own definition.
constexpr char kErrorInfoFile[] = R"pb(
  name: "google/rpc/error_details.proto"
  package: "google.rpc"
  syntax: "proto3"
  message_type {
    name: "ErrorInfo"
    field { name: "reason" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
    field { name: "domain" number: 2 label: LABEL_OPTIONAL type: TYPE_STRING }
    field { name: "metadata" number: 3 label: LABEL_REPEATED type_name: "MetadataEntry" }
    nested_type {
      name: "MetadataEntry"
      field { name: "key" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
      field { name: "value" number: 2 label: LABEL_OPTIONAL type: TYPE_STRING }
      options { map_entry: true }
    }
  }
)pb";

// All types of this program, and google.rpc.ErrorInfo.
const google::protobuf::DescriptorPool* ReflectedPool() {
  static const auto* const pool = [] {
    // Nothing else refers to the file that defines the services, so the linker would drop it.
    auto* all = new google::protobuf::DescriptorPool(v1::Frame::descriptor()->file()->pool());
    google::protobuf::FileDescriptorProto file;
    const bool built = google::protobuf::TextFormat::ParseFromString(kErrorInfoFile, &file) &&
                       all->BuildFile(file) != nullptr;
    ETALON_CHECK(built, "the descriptor of google.rpc.ErrorInfo is invalid");
    return all;
  }();
  return pool;
}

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
  const auto* pool = ReflectedPool();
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
