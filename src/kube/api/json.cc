#include "kube/api/json.h"

#include <cstddef>

namespace etalon::kube {
namespace {

using nlohmann::json;

constexpr int kDeepest = 200;
const std::string kNone;

bool TooDeep(std::string_view text) {
  int depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quoted) {
      if (c == '\\') ++i;
      if (c == '"') quoted = false;
    } else if (c == '"') {
      quoted = true;
    } else if (c == '{' || c == '[') {
      if (++depth > kDeepest) return true;
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  return false;
}

void DropManagedFields(json& object) {
  const auto metadata = object.find("metadata");
  if (metadata != object.end() && metadata->is_object()) metadata->erase("managedFields");
}

}  // namespace

Result<json> ParseJson(std::string_view text) {
  if (TooDeep(text)) return DataLoss("JSON is nested too deeply");
  json out = json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!out.is_object()) return DataLoss("not a JSON object: " + std::string(text.substr(0, 100)));
  DropManagedFields(out);
  if (const auto event = out.find("object"); event != out.end()) DropManagedFields(*event);
  if (const auto items = out.find("items"); items != out.end() && items->is_array()) {
    for (json& item : *items) DropManagedFields(item);
  }
  return out;
}

std::string ToText(const json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/false, json::error_handler_t::replace);
}

const std::string& TextAt(const json& json, std::initializer_list<const char*> path) {
  const nlohmann::json* at = &json;
  for (const char* name : path) {
    const auto next = at->find(name);
    if (next == at->end()) return kNone;
    at = &*next;
  }
  const auto* text = at->get_ptr<const std::string*>();
  return text == nullptr ? kNone : *text;
}

ObjectKey KeyOf(const json& object) {
  return {TextAt(object, {"metadata", "namespace"}), TextAt(object, {"metadata", "name"})};
}

}  // namespace etalon::kube
