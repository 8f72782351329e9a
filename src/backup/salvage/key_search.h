// Finds the end of a damaged key range, of which a store reports only the beginning.
#pragma once

#include <functional>
#include <string>

#include "common/status.h"

namespace etalon::backup {

// Whether a read can start at the key.
using KeyProbe = std::function<Result<bool>(const std::string& key)>;

// Returns a key after `bad` that `probe` has accepted, or else `end`, which is after `bad`. It is
// the first such key, unless the keys between two damaged ranges span less than either, or keys
// differ only after their first 256 bytes. It takes some hundred probes, and fails if one does.
Result<std::string> FindReadableKey(const std::string& bad, const std::string& end,
                                    const KeyProbe& probe);

}  // namespace etalon::backup
