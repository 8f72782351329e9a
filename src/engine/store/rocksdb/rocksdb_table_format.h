// The tables of the RocksDB store, which are those that its checkpoints write.
#pragma once

#include <memory>
#include <string>

#include "engine/store/table_format.h"

namespace etalon::store {

// `root` is as in RocksDbOptions.
std::shared_ptr<const TableFormat> NewRocksDbTableFormat(std::string root);

}  // namespace etalon::store
