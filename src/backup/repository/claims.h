// How backups and deletions avoid each other without locks (docs/internals/backup.md). Each writes
// its own claim and only then reads the others, so at least one of any two sees the other.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/format/layout.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// A claim is left alone for this long after its deadline, to allow for clock skew and late
// requests.
inline constexpr std::chrono::milliseconds kClaimGrace = std::chrono::hours(1);
// How long a program waits for the owner of another claim to finish.
inline constexpr std::chrono::seconds kClaimWait{30};

// A claim that seems expired may be that of a live program with another clock. So only its removal
// ends it, and its owner checks that it still exists.
struct Claims {
  std::set<std::string> backups = {};     // The data directories that running backups use.
  std::vector<std::string> expired = {};  // The paths of the claims that may be removed.
  std::vector<std::string> expired_deletions = {};  // Those of them that a deletion has written.
  bool expired_backup = false;  // Whether one of them is of a backup that may still commit.
  // These are as in Claim, and include the expired claims.
  bool deleting = false;
  std::set<std::string> reusable = {};
  std::set<std::string> removes = {};
};

// The path of the empty object that replaces a deletion's claim on a full disk. It may remove any
// backup. It lies beside the manifests, because a new directory would need space.
std::string PathOfEmptyClaim(const Layout& layout, std::int64_t deadline_millis,
                             std::uint64_t random);

// Fails if any claim cannot be read.
Result<Claims> ReadClaims(ObjectStore& store, const Layout& layout, std::int64_t unix_millis);

// Reads the claims until they are `clear` of some deletion. After kClaimWait, it removes the
// expired claims of deletions, and returns nothing if that does not help.
Result<std::optional<Claims>> AwaitClaims(ObjectStore& store, Runtime& runtime,
                                          const Layout& layout,
                                          const std::function<bool(const Claims&)>& clear);

}  // namespace etalon::backup
