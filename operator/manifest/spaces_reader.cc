#include "operator/manifest/spaces_reader.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

namespace etalon::controller {
namespace {

constexpr std::size_t kMaxSpaceName = 63;
constexpr std::size_t kMaxSpaces = 1000;
constexpr std::uint64_t kMaxDefaultTtlSeconds = 3'155'760'000;  // 100 years.
constexpr std::uint64_t kMaxDropGraceSeconds = 2'592'000;       // 30 days.

}  // namespace

void ReadSpaces(YamlReader* spec_reader, CollectionSpec* spec) {
  std::set<std::string> names;
  for (YamlReader& item : spec_reader->Maps("spaces")) {
    const std::string name = item.String("name");
    if (name.empty() || name.size() > kMaxSpaceName) {
      item.Error("name", fmt::format("must have 1 to {} characters", kMaxSpaceName));
    } else if (!names.insert(name).second) {
      item.Error("name", fmt::format("space {} is declared twice", name));
    } else {
      spec->spaces.push_back(name);
    }
    YamlReader ttl = item.Map("ttl");
    if (item.Has("ttl")) {
      spec->ttl_millis[name] = 1000 * ttl.Number("defaultSeconds", 0, 1, kMaxDefaultTtlSeconds);
    }
    ttl.Finish();
    const SpaceState state = item.Enum("state", SpaceState::kOpen,
                                       {{"Open", SpaceState::kOpen},
                                        {"Closed", SpaceState::kClosed},
                                        {"Dropped", SpaceState::kDropped}});
    if (state != SpaceState::kOpen) spec->space_states[name] = state;
    item.Finish();
  }
  spec->drop_grace = std::chrono::seconds(
      spec_reader->Number("dropGraceSeconds", static_cast<std::uint64_t>(spec->drop_grace.count()),
                          0, kMaxDropGraceSeconds));
  if (names.size() > kMaxSpaces) {
    spec_reader->Error("spaces", fmt::format("at most {} are allowed", kMaxSpaces));
  }
}

}  // namespace etalon::controller
