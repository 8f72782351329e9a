// Changes the table files of a RocksDB store from outside.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/status.h"

namespace etalon::store {

// Compacts the closed store in `dir` into tables of about `table_bytes` in the deepest level, which
// gives a little data the layout of a large store. Returns their paths in key order.
Result<std::vector<std::string>> CompactIntoTables(const std::string& dir,
                                                   std::uint64_t table_bytes);

// The offset at which the data blocks of a table end, and its filter and index begin.
Result<std::uint64_t> EndOfDataBlocks(const std::string& path);

// Flips one bit of a file. A second call restores it.
void FlipBit(const std::string& path, std::uint64_t offset);

}  // namespace etalon::store
