#include "operator/manifest/crd_schema.h"

#include <fmt/format.h>
#include <regex.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

#include "common/text/utf8.h"
#include "operator/manifest/quantity.h"
#include "operator/manifest/yaml_values.h"

namespace etalon::controller {
namespace {

using nlohmann::json;

constexpr char kCrdText[] =
#include "crd_text.inc"
    ;

const json& SpecSchema() {
  static const json schema = [] {
    std::vector<std::string> unused;
    return YamlToJson(YAML::Load(kCrdText), "", &unused, &unused)
        .at(json::json_pointer("/spec/versions/0/schema/openAPIV3Schema/properties/spec"));
  }();
  return schema;
}

// The CRD's patterns mean the same as POSIX extended regular expressions. None matches a NUL.
bool MatchesPattern(const std::string& text, const std::string& pattern) {
  regex_t compiled;
  if (regcomp(&compiled, pattern.c_str(), REG_EXTENDED | REG_NOSUB) != 0) return false;
  const bool matches = regexec(&compiled, text.c_str(), 0, nullptr, 0) == 0;
  regfree(&compiled);
  return matches && text.find('\0') == std::string::npos;
}

std::string AsText(const json& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

std::uint64_t BytesIn(const json& value) { return ParseQuantity(AsText(value)).value_or(0); }

bool IsPositiveSize(const json& value) { return BytesIn(value) > 0; }

bool IsByteRate(const json& value) {
  return MatchesPattern(AsText(value),
                        "^([0-9]+|[0-9]+([.][0-9]+)?([kMGTPE]|[KMGTPE]i|[eE][0-9]{1,2}))$");
}

bool IsNotEmpty(const json& value) { return !AsText(value).empty(); }

bool AllowsWriting(const json& modes) {
  return std::any_of(modes.begin(), modes.end(),
                     [](const json& mode) { return mode != "ReadOnlyMany"; }) &&
         (modes.size() == 1 || std::count(modes.begin(), modes.end(), "ReadWriteOncePod") == 0);
}

// The counterpart of a rule in CEL, as far as ParseManifest does not enforce it. e2e/crd fails if
// one is missing.
struct FieldRule {
  std::string_view field;  // The end of a path, without the indices of lists.
  bool (*holds)(const json& value);
};
constexpr std::array<FieldRule, 12> kFieldRules = {{
    {"spec.version",
     [](const json& value) {
       return MatchesPattern(AsText(value), "^[a-zA-Z0-9]([a-zA-Z0-9._-]*[a-zA-Z0-9])?$");
     }},
    {".maxTransferBytesPerSecond", IsByteRate},
    {".maxBytesPerSecond",
     [](const json& value) {
       return AsText(value) == "0" || (IsByteRate(value) && IsPositiveSize(value));
     }},
    {".dataVolumeClaim.accessModes", AllowsWriting},
    {".dataVolumeClaim.resources.requests.storage", IsPositiveSize},
    {".memoryBudget", [](const json& value) { return BytesIn(value) >= 256U << 20; }},
    {".diskReserve", IsPositiveSize},
    {".autoGrow.maxSize", IsPositiveSize},
    {".volumes.name", [](const json& value) { return value != "data" && value != "topology"; }},
    {".env.name", [](const json& value) { return value != "POD_NAME"; }},
    {".location.endpoint",
     [](const json& value) { return MatchesPattern(AsText(value), "^https?://[^]]"); }},
    {".backup.schedule", IsNotEmpty},
}};

// Empty if the value has the schema's type.
std::string_view WhyWrongType(const json& schema, const json& value) {
  const std::string type = schema.value("type", "");
  if (type == "object") return value.is_object() ? "" : "must be a map of fields";
  if (type == "array") return value.is_array() ? "" : "must be a list";
  if (type == "boolean") return value.is_boolean() ? "" : "must be true or false";
  if (type == "integer") return value.is_number_integer() ? "" : "must be a whole number";
  if (type == "number") {
    return value.is_number() && std::isfinite(value.get<double>()) ? "" : "must be a number";
  }
  if (value.is_string() || (type.empty() && value.is_number_integer())) return "";
  if (type.empty()) return R"(must be a whole number or a string, such as "0.5" or 500m)";
  return value.is_number() || value.is_boolean() ? "must be a string: put it in quotes"
                                                 : "must be a string";
}

// A place in the spec.
struct FieldPath {
  std::string shown;
  std::string in_schema;  // Without the indices of lists and the keys of free-form maps.
};

class SchemaChecker {
 public:
  SchemaChecker(std::vector<std::string>* violations, std::vector<std::string>* notices)
      : violations_(violations), notices_(notices) {}

  void Check(const json& schema, const json& value, const FieldPath& path) {
    if (const std::string_view why = WhyWrongType(schema, value); !why.empty()) {
      return Reject(path.shown, why);
    }
    if (value.is_object()) CheckObject(schema, value, path);
    if (value.is_array()) CheckList(schema, value, path);
    if (value.is_string()) CheckString(schema, value.get_ref<const std::string&>(), path.shown);
    if (value.is_number()) CheckRange(schema, "minimum", "maximum", value, "be", "", path.shown);
    for (const FieldRule& rule : kFieldRules) {
      if (!path.in_schema.ends_with(rule.field) || rule.holds(value)) continue;
      Reject(path.shown, AsText(schema.at("x-kubernetes-validations").at(0).at("message")));
    }
  }

 private:
  void Reject(const std::string& path, std::string_view why) {
    violations_->push_back(fmt::format("{}: {}", path, why));
  }

  void CheckRange(const json& schema, const char* min, const char* max, const json& amount,
                  std::string_view verb, std::string_view unit, const std::string& path) {
    if (schema.contains(min) && amount < schema.at(min)) {
      Reject(path, fmt::format("must {} at least {}{}", verb, schema.at(min).dump(), unit));
    }
    if (schema.contains(max) && amount > schema.at(max)) {
      Reject(path, fmt::format("must {} at most {}{}", verb, schema.at(max).dump(), unit));
    }
  }

  void CheckString(const json& schema, const std::string& text, const std::string& path) {
    const auto starts_character = [](unsigned char byte) { return (byte & 0xC0) != 0x80; };
    CheckRange(schema, "minLength", "maxLength", std::ranges::count_if(text, starts_character),
               "have", " characters", path);
    if (const auto pattern = schema.find("pattern");
        pattern != schema.end() && !MatchesPattern(text, AsText(*pattern))) {
      Reject(path, "must match " + AsText(*pattern));
    }
    if (const auto values = schema.find("enum");
        values != schema.end() && std::count(values->begin(), values->end(), text) == 0) {
      Reject(path, "must be one of " + values->dump());
    }
  }

  void CheckList(const json& schema, const json& list, const FieldPath& path) {
    CheckRange(schema, "minItems", "maxItems", list.size(), "have", " entries", path.shown);
    const std::string type = schema.value("x-kubernetes-list-type", "atomic");
    const json keys = schema.value("x-kubernetes-list-map-keys", json::array());
    std::set<json> identities;
    for (std::size_t i = 0; i < list.size(); ++i) {
      const FieldPath item{fmt::format("{}[{}]", path.shown, i), path.in_schema};
      const std::size_t before = violations_->size();
      // A rule of the list has the same path, and must not be applied to its items.
      Check(schema.at("items"), list[i], {item.shown, list[i].is_object() ? item.in_schema : ""});
      if (type == "atomic" || violations_->size() != before) continue;
      json identity = type == "set" ? list[i] : json::array();
      for (const json& key : keys) identity.push_back(list[i].at(AsText(key)));
      if (!identities.insert(identity).second) Reject(item.shown, "is listed twice");
    }
  }

  void CheckObject(const json& schema, const json& object, const FieldPath& path) {
    const auto properties = schema.find("properties");
    std::size_t count = 0;
    for (const auto& [name, value] : object.items()) {
      const FieldPath field{path.shown + "." + text::Printable(name), path.in_schema + "." + name};
      count += value.is_null() ? 0 : 1;
      if (properties != schema.end() && properties->contains(name)) {
        CheckField(properties->at(name), value, field);
      } else if (schema.contains("additionalProperties")) {
        CheckField(schema.at("additionalProperties"), value, {field.shown, ""});
      } else if (!schema.contains("x-kubernetes-preserve-unknown-fields") &&
                 field.in_schema != "spec.zones.assignments") {
        Reject(field.shown, "unknown field; valid fields: " + NamesIn(*properties));
      }
    }
    CheckRange(schema, "minProperties", "maxProperties", count, "have", " entries", path.shown);
    for (const json& required : schema.value("required", json::array())) {
      const auto found = object.find(AsText(required));
      if (found == object.end() || found->is_null()) {
        Reject(path.shown + "." + AsText(required), "is required");
      }
    }
  }

  void CheckField(const json& schema, const json& value, const FieldPath& path) {
    if (!value.is_null()) return Check(schema, value, path);
    if (schema.value("type", "") != "object" || schema.contains("default")) return;
    notices_->push_back(path.shown +
                        " has no value, so Kubernetes drops it: give it one, or remove it");
  }

  static std::string NamesIn(const json& properties) {
    std::string out;
    for (const auto& field : properties.items()) out += (out.empty() ? "" : ", ") + field.key();
    return out;
  }

  std::vector<std::string>* const violations_;
  std::vector<std::string>* const notices_;
};

}  // namespace

void CheckAgainstCrd(const nlohmann::json& spec, std::vector<std::string>* violations,
                     std::vector<std::string>* notices) {
  SchemaChecker(violations, notices).Check(SpecSchema(), spec, {"spec", "spec"});
  // Locally, a key without a value turns security on.
  const auto users = spec.find("users");
  if (users != spec.end() && !users->empty() && !spec.value("security", json()).is_object()) {
    violations->emplace_back("spec.security: must have a value if there are users: write {}");
  }
}

}  // namespace etalon::controller
