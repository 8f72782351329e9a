#include "proto/replies.h"

#include <protozero/pbf_writer.hpp>

#include "etalon/v1/call.pb.h"
#include "proto/wire.h"

namespace etalon {

std::string EncodeReply(std::uint64_t id, const Status& status, std::string_view result) {
  std::string bytes;
  protozero::pbf_writer reply(bytes);
  if (id != 0) reply.add_uint64(v1::CallReply::kIdFieldNumber, id);
  if (!status.ok()) {
    reply.add_message(v1::CallReply::kStatusFieldNumber, ToProto(status).SerializeAsString());
  }
  if (!result.empty()) {
    reply.add_bytes(v1::CallReply::kResultFieldNumber, result.data(), result.size());
  }
  return bytes;
}

}  // namespace etalon
