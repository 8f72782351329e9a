#include "operator/platform/kubernetes/grown_size.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <algorithm>

#include "kube/api/json.h"
#include "kube/api/wall_time.h"
#include "operator/manifest/quantity.h"
#include "operator/platform/kubernetes/volumes.h"

namespace etalon::controller {

std::string SizeRecordText(const RecordVolumeSize& step, std::chrono::microseconds wall) {
  return Json{{"size", SizeText(step.bytes)},
              {"previousCapacity", SizeText(step.capacity_bytes)},
              {"time", kube::TimeText(wall)}}
      .dump();
}

GrowthStep LastGrowth(const std::string& collection, const RecordReader::ConfigMaps& records,
                      std::chrono::microseconds wall) {
  // The numbers have equally many digits.
  const auto newest = std::find_if(records.rbegin(), records.rend(), [&](const auto& record) {
    return RecordKind(collection, record.first) == kSizeRecord;
  });
  GrowthStep step;
  if (newest == records.rend() ||
      !absl::SimpleAtoi(newest->first.substr(newest->first.rfind('-') + 1), &step.number)) {
    return {};
  }
  const Json record = Json::parse(RecordText(*newest->second), nullptr, /*allow_exceptions=*/false);
  step.bytes = ParseQuantity(kube::TextAt(record, {"size"})).value_or(0);
  step.capacity_bytes = ParseQuantity(kube::TextAt(record, {"previousCapacity"})).value_or(0);
  // A record from a clock that was far ahead must not stop growth until that time has come.
  const auto time = kube::ParseTime(kube::TextAt(record, {"time"}));
  step.age = std::min<std::chrono::microseconds>(
      std::chrono::abs(wall - time.value_or(std::chrono::seconds())), std::chrono::days(365));
  return step;
}

std::string SizeText(std::uint64_t bytes) {
  if (bytes % (1U << 30U) == 0) return fmt::format("{}Gi", bytes >> 30U);
  if (bytes % (1U << 20U) == 0) return fmt::format("{}Mi", bytes >> 20U);
  return std::to_string(bytes);
}

std::string GrownSize(const Json& spec, std::uint64_t recorded_bytes) {
  const Json::json_pointer path("/storage/autoGrow/maxSize");
  if (!spec.contains(path)) return "";
  const Json& limit = spec[path];
  const std::uint64_t bytes = std::min(
      recorded_bytes,
      ParseQuantity(limit.is_string() ? limit.get<std::string>() : limit.dump()).value_or(0));
  return bytes > ParseQuantity(WantedVolume(spec).storage).value_or(0) ? SizeText(bytes) : "";
}

}  // namespace etalon::controller
