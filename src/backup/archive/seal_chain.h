// Finds the chain of seals from their names (docs/internals/archive.md#the-chain).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "backup/format/archive_files.h"
#include "backup/journal/journal_replicas.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

struct ListedSeal {
  SealName name;
  std::uint64_t size = 0;
};

// Visits the objects in the subdirectories of Seals() or Segments(), with their paths as names.
// The oldest subdirectory comes first.
Status ForEachArchiveFile(ObjectStore& store, const std::string& directory,
                          const ObjectVisitor& visit);

// These are in ascending order, so the last one is the head. The second lists little more than the
// two highest numbers.
Result<std::vector<ListedSeal>> ListSeals(ObjectStore& store, const ArchiveLayout& layout);
Result<std::vector<ListedSeal>> ListNewestSeals(ObjectStore& store, const ArchiveLayout& layout);

// Returns the head and its ancestors, in ascending order. Where a predecessor is missing, it goes
// on with the highest seal of a lower number.
std::vector<ListedSeal> ChainOf(const std::vector<ListedSeal>& seals);
// Whether the predecessor of `seal` is on the chain of every later head. A listing is not atomic,
// so `seal` must have existed before the listing of `seals` began.
bool SettlesPredecessor(const SealName& seal, const std::vector<ListedSeal>& seals);

// It fails as DecodeSeal does. A listed seal that the store does not return is UNAVAILABLE.
Result<v1::Seal> ReadSeal(ObjectStore& store, const ArchiveLayout& layout, const ListedSeal& seal);

// Whether a backup without known damage was begun in the seal's window, and no shard denies its
// history.
Result<bool> WindowHasBase(ObjectStore& store, const Runtime& runtime, JournalReplicas& replicas,
                           std::uint64_t deployment, const v1::Seal& seal);

// The Unix time up to which the archive has the changes of all shards, with this seal.
std::int64_t CompleteMillis(const v1::Seal& seal);

}  // namespace etalon::backup
