// A tag says that a backup is verified, on hold or in use (docs/reference/backup-format.md). All of
// it is in the name of its object, so one listing reads every tag of a collection.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "backup/format/layout.h"
#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::backup {

struct Tag {
  enum class Kind : std::uint8_t { kVerified, kHold, kUse };

  std::string backup;
  Kind kind = Kind::kHold;
  std::int64_t millis = 0;  // Unix time: the start of a verification, or the expiry of a use.
  std::uint64_t user = 0;   // Tells the uses of one backup apart.

  bool Protects(std::int64_t unix_millis) const {
    return kind == Kind::kHold || (kind == Kind::kUse && millis > unix_millis);
  }
};

std::string PathOfTag(const Layout& layout, const Tag& tag);
// Leaves out objects that are not named like ours.
Result<std::vector<Tag>> ListTags(ObjectStore& store, const Layout& layout);
// Replaces the tags that differ from this one only by an earlier time.
Status WriteTag(ObjectStore& store, const Layout& layout, const Tag& tag);
Status DeleteTags(ObjectStore& store, const Layout& layout,
                  const std::function<bool(const Tag&)>& selected);

}  // namespace etalon::backup
