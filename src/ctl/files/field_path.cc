#include "ctl/files/field_path.h"

#include <cstddef>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/text/text_reader.h"
#include "ctl/files/json_reader.h"

namespace etalon::ctl {
namespace {

// Returns `value` itself unless it is an object whose only member is `name`.
const nlohmann::json* InsideWrapper(const nlohmann::json* value, const char* name) {
  return value->size() == 1 && value->contains(name) ? &value->at(name) : value;
}

Field WithoutWrapper(const Field& field) {
  if (!field.IsObject()) return field;
  const auto parsed = nlohmann::json::parse(field.text, nullptr, /*allow_exceptions=*/false);
  const nlohmann::json* value = &parsed;
  // $date comes first, because it can hold a $numberLong.
  for (const char* name : {"$date", "$oid", "$uuid", "$numberInt", "$numberLong"}) {
    value = InsideWrapper(value, name);
  }
  if (value->is_string()) return {true, value->get<std::string>()};
  if (value->is_number_integer()) return {false, value->dump()};
  return field;
}

// JsonReader keeps all digits of a number, which a parsed tree would not.
std::optional<Document> NestedDocument(const Field& field, const std::string& path) {
  if (!field.IsObject()) return std::nullopt;
  auto input = text::TextReader::Open(text::MemorySource(field.text), "", text::kUtf8);
  if (!input.ok()) return std::nullopt;
  auto nested = JsonReader(&*input, PathPrefixes(path)).Next();
  return nested.ok() ? *std::move(nested) : std::nullopt;
}

}  // namespace

std::set<std::string> PathPrefixes(const std::string& path) {
  std::set<std::string> prefixes = {path};
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (path[i] == '.') prefixes.insert(path.substr(0, i));
  }
  return prefixes;
}

std::optional<Field> FindField(const Document& document, const std::string& path) {
  if (const auto it = document.fields.find(path); it != document.fields.end()) {
    return WithoutWrapper(it->second);
  }
  for (const auto& [name, field] : document.fields) {
    if (!path.starts_with(name + '.')) continue;
    const std::string rest = path.substr(name.size() + 1);
    const std::optional<Document> nested = NestedDocument(field, rest);
    if (!nested) continue;
    if (auto found = FindField(*nested, rest)) return found;
  }
  return std::nullopt;
}

}  // namespace etalon::ctl
