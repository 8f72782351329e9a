// Finds backups in an object store and reads their descriptions. It never writes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/format/index.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// What has happened to a backup since it was made. Only ReadStates (states.h) sets it.
struct BackupState {
  std::int64_t verified_millis = 0;  // When its last successful verification began, or 0.
  bool damaged = false;              // It has a marked data file, or no readable index.
  bool held = false;                 // By a user.
  bool in_use = false;               // By a restore, a refill or an export.

  bool good() const { return verified_millis != 0 && !damaged; }
};

struct ListedBackup {
  CollectionId collection;
  std::string id;
  Result<Manifest> manifest;  // A failure if it is damaged, encrypted or of a newer format.
  BackupState state = {};
  // If its date is wrong, the time at which it counts as made. Only CorrectOrder (dates.h) sets it.
  std::optional<std::int64_t> redated_millis = {};

  // It was copied out of the directory of its encryption key.
  bool encrypted() const { return manifest.status().reason() == Reason::kInvalidCfg; }
};

// A state in the archive of changes.
struct RecoveryTarget {
  enum class Kind : std::uint8_t { kTime, kLatest, kPoint };

  Kind kind = Kind::kLatest;
  std::int64_t unix_millis = 0;  // For kTime.
  std::string point = {};        // For kPoint.
};

struct Selector {
  std::string backup = {};  // An ID. Empty selects the newest backup that is not partial.
  std::string source = {};  // The name or ID of a collection. Empty allows any.
  std::optional<RecoveryTarget> target = {};  // Only FindState (archive/find_state.h) uses it.
};

// The collections that have a directory in the location.
Result<std::vector<CollectionId>> ListCollectionIds(ObjectStore& store);
// Returns the backups of one collection, in the order of their IDs.
Result<std::vector<ListedBackup>> ListCollection(ObjectStore& store, CollectionId collection);
// The same for each collection that `source` allows, as in Selector. FAILED_PRECONDITION if all of
// the location's backups are encrypted.
Result<std::vector<ListedBackup>> ListBackups(ObjectStore& store, const std::string& source = {});

// NOT_FOUND if nothing matches. INVALID_ARGUMENT if there is no ID and several collections match,
// or a collection and its copy. The result's manifest may be a failure: an older backup is never
// chosen in its place. It warns if a wrong date has affected the choice.
Result<ListedBackup> FindBackup(ObjectStore& store, Runtime& runtime, const Selector& selector);
// For a selector that matches nothing. NOT_FOUND, with what the location has instead.
Status ExplainNoBackup(ObjectStore& store, const Selector& selector);

// Whether a new listing of its directory has the object.
Result<bool> IsListed(ObjectStore& store, const std::string& path);
// For an object that was listed and then not found. Succeeds if a new listing confirms that it has
// been deleted. Otherwise the store is UNAVAILABLE, and the object must not be taken for absent.
Status ConfirmDeleted(ObjectStore& store, const std::string& path);

// Whether the store has responded, but with something that this program cannot use.
bool IsUnusable(const Status& failure);

// DATA_LOSS if every copy of the index is missing or damaged.
Result<Index> ReadIndex(ObjectStore& store, const Manifest& manifest);

}  // namespace etalon::backup
