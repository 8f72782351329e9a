// Recovers from a power loss during an update of RocksDB's manifest.
//
// RocksDB ignores a last record that the end of the file cuts short. But the sectors of an unsynced
// write and the file's size can reach the disk in any order, and a missing sector reads as zeros.
// RocksDB reports such a record as corruption.
#pragma once

#include <string_view>

namespace etalon::store {

// These bytes of a manifest without their last update, if that update is invalid and has a sector
// of zeros. Any other damage is left as it is.
std::string_view WithoutTornUpdate(std::string_view bytes);

// Whether all records in these bytes of a manifest have the right checksums.
bool IsValidManifest(std::string_view bytes);

}  // namespace etalon::store
