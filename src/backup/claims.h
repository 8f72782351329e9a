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

#include "backup/layout.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// A claim counts for this long after its deadline, to allow for clock skew and late requests.
inline constexpr std::chrono::milliseconds kClaimGrace = std::chrono::hours(1);

struct Claims {
  std::set<std::string> backups = {};     // The data directories that running backups use.
  bool deleting = false;                  // Whether a deletion is running.
  std::vector<std::string> expired = {};  // The paths of the claims that no longer count.
  std::set<std::string> reusable = {};    // As in Claim, also of expired ones.
  std::set<std::string> removes = {};     // As in Claim.
};

// The path of the empty object that replaces a deletion's claim on a full disk. It may remove any
// backup. It lies beside the manifests, because a new directory would need space.
std::string PathOfEmptyClaim(const Layout& layout, std::int64_t deadline_millis,
                             std::uint64_t random);

// Fails if any claim cannot be read.
Result<Claims> ReadClaims(ObjectStore& store, const Layout& layout, std::int64_t unix_millis);

// Reads the claims until they are `clear` of some deletion. Returns nothing after 30 s.
Result<std::optional<Claims>> AwaitClaims(ObjectStore& store, Runtime& runtime,
                                          const Layout& layout,
                                          const std::function<bool(const Claims&)>& clear);

}  // namespace etalon::backup
