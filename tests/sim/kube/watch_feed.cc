#include "sim/kube/watch_feed.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "sim/kube/answer.h"

namespace etalon::sim {

WatchFeed::WatchFeed(const Store& store, Target target, Selector selector)
    : store_(store),
      target_(std::move(target)),
      selector_(std::move(selector)),
      seen_(std::strtoull(target_.Query("resourceVersion").c_str(), nullptr, 10)),
      from_start_(seen_ == 0) {}

std::vector<std::string> WatchFeed::Take() {
  std::vector<std::string> lines;
  const std::string& field = target_.Query("fieldSelector");
  const auto concerns = [&](const ObjectKey& key) {
    if (!field.empty() && field != "metadata.name=" + key.name) return false;
    return (target_.key.ns.empty() || key.ns == target_.key.ns) &&
           (target_.key.name.empty() || key.name == target_.key.name);
  };
  if (std::exchange(from_start_, false)) {
    for (const auto& [key, object] : store_.All(*target_.kind)) {
      if (!concerns(key) || !selector_.Matches(*object)) continue;
      lines.push_back(kube::ToText({{"type", "ADDED"}, {"object", *object}}));
    }
    seen_ = store_.revision();
    return lines;
  }
  if (!store_.Remembers(seen_)) {
    over_ = true;
    const Answer why =
        Expired(fmt::format("too old resource version: {} ({})", seen_, store_.revision()));
    return {kube::ToText({{"type", "ERROR"}, {"object", why.body}})};
  }
  const auto& history = store_.history();
  auto change = std::upper_bound(
      history.begin(), history.end(), seen_,
      [](std::uint64_t revision, const Change& other) { return revision < other.revision; });
  for (; change != history.end(); ++change) {
    if (change->kind != target_.kind || !concerns(change->key)) continue;
    const bool was = change->before && selector_.Matches(*change->before);
    const bool is = change->after && selector_.Matches(*change->after);
    if (is) lines.push_back(Line(was ? "MODIFIED" : "ADDED", *change->after, change->revision));
    if (was && !is) lines.push_back(Line("DELETED", *change->before, change->revision));
  }
  // A revision that is yet to come stays what it is: nothing is heard until then.
  seen_ = std::max(seen_, store_.revision());
  return lines;
}

std::string WatchFeed::Bookmark() const {
  const kube::Resource& resource = target_.kind->resource;
  return Line("BOOKMARK",
              {{"apiVersion", kube::ApiVersion(resource)},
               {"kind", resource.kind},
               {"metadata", {{"creationTimestamp", nullptr}}}},
              seen_);
}

std::string WatchFeed::Line(const char* type, const Json& object, std::uint64_t revision) const {
  Json shown = object;
  shown["metadata"]["resourceVersion"] = std::to_string(revision);
  return kube::ToText({{"type", type}, {"object", std::move(shown)}});
}

}  // namespace etalon::sim
