#include "kube/objects/content_digest.h"

#include <initializer_list>
#include <string>

namespace etalon::kube {
namespace {

nlohmann::json Picked(const nlohmann::json& object, std::initializer_list<const char*> keys) {
  nlohmann::json out = nlohmann::json::object();
  for (const char* key : keys) {
    if (const auto found = object.find(key); found != object.end()) out[key] = *found;
  }
  return out;
}

nlohmann::json DigestedSpec(const nlohmann::json& spec) {
  // Items of a list have no kind. Of the watched kinds, only a Service has spec.ports.
  const auto ports = spec.find("ports");
  if (ports == spec.end() || !ports->is_array()) {
    nlohmann::json out = spec;
    out.erase("replicas");
    return out;
  }
  nlohmann::json out =
      Picked(spec, {"type", "selector", "publishNotReadyAddresses", "internalTrafficPolicy"});
  for (const nlohmann::json& port : *ports)
    out["ports"].push_back(Picked(port, {"name", "port", "protocol", "targetPort"}));
  return out;
}

}  // namespace

std::uint64_t ContentDigest(const nlohmann::json& object) {
  nlohmann::json content = Picked(object, {"data", "binaryData", "automountServiceAccountToken"});
  if (const auto spec = object.find("spec"); spec != object.end() && spec->is_object())
    content["spec"] = DigestedSpec(*spec);
  if (const auto meta = object.find("metadata"); meta != object.end() && meta->contains("labels")) {
    content["labels"] = Picked(
        meta->at("labels"),
        {"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/managed-by"});
  }
  // FNV-1a, because the value is stored and must not depend on the standard library.
  std::uint64_t digest = 0xcbf29ce484222325;
  for (const char c : content.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace))
    digest = (digest ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return digest;
}

}  // namespace etalon::kube
