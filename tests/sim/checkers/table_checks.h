// The invariants of table files (docs/internals/tables.md).
#pragma once

#include <string>

#include "sim/collection.h"

namespace etalon::sim {

// Every entry that is yet to be applied has its file, and replicas at the same index have the same
// checksum, whichever tables they have ingested. Returns the violation, or an empty string.
std::string CheckTables(Collection& collection, int shard);

}  // namespace etalon::sim
