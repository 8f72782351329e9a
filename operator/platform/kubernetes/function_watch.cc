#include "operator/platform/kubernetes/function_watch.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "kube/api/json.h"

namespace etalon::controller {
namespace {

kube::ReflectorOptions OneConfigMap(const kube::ObjectKey& key,
                                    const std::function<void()>& on_failure) {
  kube::ReflectorOptions out;
  out.resource = kube::kConfigMaps;
  out.ns = key.ns;
  out.name = key.name;
  out.last_retry = std::chrono::seconds(5);
  out.on_failure = [on_failure](const std::string& /*why*/) { on_failure(); };
  return out;
}

FunctionSource SourceOfConfigMap(const std::string& name, const nlohmann::json& map) {
  std::map<std::string, std::string> files;
  for (const bool binary : {false, true}) {
    const auto values = map.find(binary ? "binaryData" : "data");
    if (values == map.end() || !values->is_object()) continue;
    for (const auto& [file, value] : values->items()) {
      if (!IsModuleFile(file)) continue;
      const std::string& text = kube::TextAt(value, {});
      if (!binary) {
        files[file] = text;
      } else if (!absl::Base64Unescape(text, &files[file])) {
        return {name, {}, kSourceUnreadable, file + " in binaryData is not valid base64"};
      }
    }
  }
  return SourceOfFiles(name, files);
}

}  // namespace

FunctionWatch::FunctionWatch(kube::Client& client, const Clock& clock, Executor& executor,
                             Random random, kube::ObjectKey key, std::function<void()> on_change)
    : key_(std::move(key)),
      on_change_(std::move(on_change)),
      reflector_(client, clock, executor, random, OneConfigMap(key_, on_change_), *this) {
  reflector_.Start();
}

std::shared_ptr<const FunctionSource> FunctionWatch::Source() const {
  const std::string failure = reflector_.failure();
  if (failure.empty() || !reflector_.stale()) return source_;
  return std::make_shared<const FunctionSource>(
      FunctionSource{key_.name,
                     {},
                     kSourceUnreadable,
                     fmt::format("ConfigMap {} cannot be read: {}", key_.name, failure)});
}

void FunctionWatch::Begin() { listed_ = Missing(); }

Status FunctionWatch::Add(const nlohmann::json& object) {
  if (kube::KeyOf(object) == key_) listed_ = SourceOfConfigMap(key_.name, object);
  return OkStatus();
}

void FunctionWatch::Commit() { Publish(std::exchange(listed_, {})); }

Status FunctionWatch::Put(const nlohmann::json& object) {
  if (kube::KeyOf(object) == key_) Publish(SourceOfConfigMap(key_.name, object));
  return OkStatus();
}

void FunctionWatch::Remove(const kube::ObjectKey& key) {
  if (key == key_) Publish(Missing());
}

FunctionSource FunctionWatch::Missing() const {
  return {key_.name,
          {},
          kSourceMissing,
          fmt::format("ConfigMap {} does not exist in namespace {}", key_.name, key_.ns)};
}

void FunctionWatch::Publish(FunctionSource source) {
  source_ = std::make_shared<const FunctionSource>(std::move(source));
  on_change_();
}

}  // namespace etalon::controller
