#include "sim/kube/target.h"

#include <algorithm>
#include <cstdlib>
#include <regex>
#include <utility>

namespace etalon::sim {

namespace {

std::vector<std::string_view> Split(std::string_view text, char by) {
  std::vector<std::string_view> parts;
  while (true) {
    const std::size_t end = text.find(by);
    parts.push_back(text.substr(0, end));
    if (end == std::string_view::npos) return parts;
    text.remove_prefix(end + 1);
  }
}

std::string Decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size()) {
      out +=
          static_cast<char>(std::strtol(std::string(text.substr(i + 1, 2)).c_str(), nullptr, 16));
      i += 2;
    } else {
      out += text[i] == '+' ? ' ' : text[i];
    }
  }
  return out;
}

}  // namespace

const std::string& Target::Query(const std::string& name) const {
  static const std::string none;
  const auto it = query.find(name);
  return it == query.end() ? none : it->second;
}

std::optional<Target> ParseTarget(std::string_view path) {
  Target target;
  const std::size_t question = path.find('?');
  if (question != std::string_view::npos) {
    for (const std::string_view pair : Split(path.substr(question + 1), '&')) {
      const std::size_t equals = pair.find('=');
      const std::string_view value =
          equals == std::string_view::npos ? std::string_view() : pair.substr(equals + 1);
      if (!pair.empty()) target.query[Decoded(pair.substr(0, equals))] = Decoded(value);
    }
  }
  std::vector<std::string> parts;
  for (const std::string_view part : Split(path.substr(0, question), '/')) {
    parts.push_back(Decoded(part));
  }
  // "", "api", version, ... or "", "apis", group, version, ...
  const bool core = parts.size() > 3 && parts[0].empty() && parts[1] == "api";
  if (!core && !(parts.size() > 4 && parts[0].empty() && parts[1] == "apis")) return std::nullopt;
  const std::string group = core ? "" : parts[2];
  const std::string version = core ? parts[2] : parts[3];
  std::size_t next = core ? 3 : 4;
  const bool in_namespace = parts[next] == "namespaces" && parts.size() > next + 2;
  if (in_namespace) {
    target.key.ns = parts[next + 1];
    next += 2;
  }
  target.kind = FindKind(group, version, parts[next]);
  if (target.kind == nullptr || parts.size() > next + 3) return std::nullopt;
  if (parts.size() > next + 1) target.key.name = parts[next + 1];
  if (parts.size() > next + 2) target.subresource = parts[next + 2];
  const bool needs_namespace = target.kind->resource.namespaced && !target.key.name.empty();
  if (in_namespace ? !target.kind->resource.namespaced : needs_namespace) return std::nullopt;
  if (!target.subresource.empty() && !(target.subresource == "status" && target.kind->has_status)) {
    return std::nullopt;
  }
  return target;
}

std::optional<Selector> Selector::Parse(std::string_view text) {
  // "!old", "app", "app=web", "app != web", "tier notin (a, b)", up to the next comma
  static const std::regex term(
      R"( *(!?)([\w./-]+) *(?:(!?)==? *([\w.-]*)| (not)?in *\(([^)]*)\))? *(?:,|$))");
  Selector selector;
  std::match_results<std::string_view::const_iterator> match;
  for (auto at = text.begin(); at != text.end(); at = match[0].second) {
    if (!std::regex_search(at, text.end(), match, term, std::regex_constants::match_continuous)) {
      return std::nullopt;
    }
    std::optional<std::set<std::string>> values;
    if (match[4].matched) values = {match[4].str()};
    if (match[6].matched) {
      values.emplace();
      const std::string list = match[6].str();
      for (const std::string_view value : Split(list, ',')) {
        values->emplace(value.substr(std::min(value.find_first_not_of(' '), value.size())));
      }
    }
    const bool negated = match[1].length() + match[3].length() + match[5].length() > 0;
    selector.terms_.push_back({match[2].str(), std::move(values), !negated});
  }
  return selector;
}

bool Selector::Matches(const Json& object) const {
  return std::all_of(terms_.begin(), terms_.end(), [&](const Term& term) {
    const Json& label = At(object, {"metadata", "labels", term.label.c_str()});
    const bool is = label.is_string() &&
                    (!term.values || term.values->contains(label.get_ref<const std::string&>()));
    return is == term.wanted;
  });
}

}  // namespace etalon::sim
