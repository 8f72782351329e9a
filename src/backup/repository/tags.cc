#include "backup/repository/tags.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "common/ids.h"

namespace etalon::backup {
namespace {

constexpr std::array<std::string_view, 3> kTagKinds = {"verified", "hold", "use"};

std::string NameOfTag(const Tag& tag) {
  return tag.backup + "." + std::string(kTagKinds.at(static_cast<std::size_t>(tag.kind))) + "." +
         std::to_string(tag.millis) + "." + ToHex(tag.user);
}

std::optional<Tag> ParseTag(const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(name, '.');
  if (parts.size() != 4 || !IsBackupId(parts[0])) return std::nullopt;
  const auto* kind = std::ranges::find(kTagKinds, parts[1]);
  if (kind == kTagKinds.end()) return std::nullopt;
  Tag tag{parts[0], static_cast<Tag::Kind>(kind - kTagKinds.begin()), 0, FromHex(parts[3])};
  if (!absl::SimpleAtoi(parts[2], &tag.millis) || NameOfTag(tag) != name) return std::nullopt;
  return tag;
}

}  // namespace

std::string PathOfTag(const Layout& layout, const Tag& tag) {
  return layout.Tags() + "/" + NameOfTag(tag);
}

Result<std::vector<Tag>> ListTags(ObjectStore& store, const Layout& layout) {
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.Tags()));
  std::vector<Tag> tags;
  for (const ObjectInfo& object : objects) {
    std::optional<Tag> tag = ParseTag(object.name);
    if (tag && !object.is_directory) tags.push_back(*std::move(tag));
  }
  return tags;
}

Status WriteTag(ObjectStore& store, const Layout& layout, const Tag& tag) {
  // Some tools that copy a location skip empty objects.
  Status written = store.Put(PathOfTag(layout, tag), "\n");
  if (written.code() == Code::kResourceExhausted) written = store.Touch(PathOfTag(layout, tag));
  ETALON_RETURN_IF_ERROR(written);
  // A replaced tag that stays behind says nothing wrong, and goes with its backup.
  (void)DeleteTags(store, layout, [&tag](const Tag& old) {
    return old.backup == tag.backup && old.kind == tag.kind && old.user == tag.user &&
           old.millis < tag.millis;
  });
  return OkStatus();
}

Status DeleteTags(ObjectStore& store, const Layout& layout,
                  const std::function<bool(const Tag&)>& selected) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<Tag> tags, ListTags(store, layout));
  std::vector<std::string> paths;
  for (const Tag& tag : tags) {
    if (selected(tag)) paths.push_back(PathOfTag(layout, tag));
  }
  return paths.empty() ? OkStatus() : store.Delete(paths);
}

}  // namespace etalon::backup
