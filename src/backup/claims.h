// How backups and deletions avoid each other without locks (docs/internals/backup.md). Each writes
// its own claim and only then reads the others, so at least one of any two sees the other.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "backup/layout.h"
#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::backup {

// A claim counts for this long after its deadline, to allow for clock skew and late requests.
inline constexpr std::chrono::milliseconds kClaimGrace = std::chrono::hours(1);

struct Claims {
  std::set<std::string> backups = {};     // The data directories that running backups use.
  bool deleting = false;                  // Whether a deletion is running.
  std::vector<std::string> expired = {};  // The paths of the claims that no longer count.
};

// Fails if any claim cannot be read.
Result<Claims> ReadClaims(ObjectStore& store, const Layout& layout, std::int64_t unix_millis);

}  // namespace etalon::backup
