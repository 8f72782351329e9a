// Reads a Delta together with what lies below it.
#pragma once

#include <memory>

#include "engine/store/delta/delta.h"
#include "engine/store/delta/shortcuts.h"
#include "engine/store/store.h"
#include "engine/store/walk.h"

namespace etalon::store {

// The records of `below`, which makes the same walk, as `delta` changes them. The result needs a
// Seek before any other call, and does the same for `below`. The delta is shared, because only one
// thread may copy it. `shortcuts` is null, or lives as long as `delta`.
std::unique_ptr<Iterator> NewDeltaIterator(std::shared_ptr<const Delta> delta,
                                           const Shortcuts* shortcuts,
                                           std::unique_ptr<Iterator> below,
                                           std::shared_ptr<const Walk> walk);

}  // namespace etalon::store
