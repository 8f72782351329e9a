#include "operator/platform/kubernetes/saved_status.h"

#include <cstdint>
#include <initializer_list>

#include "kube/api/json.h"
#include "kube/api/wall_time.h"

namespace etalon::controller {
namespace {

// The API server would reject a status with an unknown field or a wrong type.
Json SavedFields(const Json& status) {
  Json out = Json::object();
  const auto copy = [&](std::initializer_list<const char*> names, const auto& is_valid) {
    for (const char* name : names) {
      if (status.contains(name) && is_valid(status.at(name))) out[name] = status.at(name);
    }
  };
  copy({"phase", "message", "backupID", "originalBackupID", "collectionID", "job", "request"},
       [](const Json& value) { return value.is_string(); });
  copy({"partial", "verified", "copied"}, [](const Json& value) { return value.is_boolean(); });
  copy({"records", "bytes", "storedBytes", "uploadedBytes", "missingBuckets", "damagedFiles",
        "durationMilliseconds", "lostJobs"},
       [](const Json& value) {
         return value.is_number_integer() && value.get<std::int64_t>() >= 0;
       });
  copy({"location"}, [](const Json& value) { return value.is_object(); });
  for (const char* name : {"startTime", "completionTime"}) {
    if (const auto time = kube::ParseTime(kube::TextAt(status, {name})))
      out[name] = kube::TimeText(*time);
  }
  // The message of an unfinished backup changes often, and can be derived again.
  if (!out.contains("completionTime")) out.erase("message");
  return out;
}

}  // namespace

std::string SaveStatus(const Json& status) { return kube::ToText(SavedFields(status)); }

std::optional<Json> RecoverStatus(std::string_view saved) {
  const Result<Json> parsed = kube::ParseJson(saved);
  if (!parsed.ok()) return std::nullopt;
  Json out = SavedFields(*parsed);
  if (!out.contains("phase") || kube::TextAt(out, {"job"}).empty()) return std::nullopt;
  out["recovered"] = true;
  return std::make_optional(out);
}

}  // namespace etalon::controller
