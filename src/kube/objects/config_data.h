// Values of a ConfigMap that may be too large for it as plain text.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon::kube {

// A value for `binaryData`: gzip, in base64. Equal texts give equal values.
std::string CompressedValue(std::string_view text);

// The text of a CompressedValue. Fails for any other value, and above 64 MiB of text.
Result<std::string> DecompressedValue(std::string_view value);

}  // namespace etalon::kube
