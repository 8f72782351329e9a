#include "proto/json.h"

#include <google/protobuf/util/json_util.h>

namespace etalon {

std::string ToJsonText(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.add_whitespace = true;
  std::string out;
  (void)google::protobuf::util::MessageToJsonString(message, &out, options);
  return out;
}

Status FromJsonText(std::string_view what, const std::string& json,
                    google::protobuf::Message* message) {
  const auto status = google::protobuf::util::JsonStringToMessage(json, message);
  if (status.ok()) return OkStatus();
  return DataLoss(std::string(what) + " is corrupt: " + status.ToString());
}

}  // namespace etalon
