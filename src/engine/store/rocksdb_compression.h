// Estimates whether a table is worth compressing.
//
// RocksDB stores a block uncompressed if compression saves too little, but it tries every block.
// With records that are already compressed or encrypted, these attempts slow down a transfer.
#pragma once

#include <rocksdb/compression_type.h>

#include "engine/store/checkpoint_plan.h"
#include "engine/store/delta.h"

namespace etalon::store {

// False if `compression` saves less than 2 % on samples from all parts of the table. True if a
// sampled record exceeds 8 KiB, because a part of it says little about the rest. It uses no disk.
bool IsCompressible(const Delta& delta, const TablePlan& plan,
                    rocksdb::CompressionType compression);

}  // namespace etalon::store
