// The tables of the memory store, which have the format of its checkpoints.
#pragma once

#include <memory>

#include "engine/store/table_format.h"

namespace etalon::store {

std::shared_ptr<const TableFormat> NewMemoryTableFormat();

}  // namespace etalon::store
