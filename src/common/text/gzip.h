#pragma once

#include <memory>

#include "common/text/byte_reader.h"

namespace etalon::text {

// The content of a gzip stream of one or more members. Reading fails with INVALID_ARGUMENT where
// the stream is truncated or corrupt.
std::unique_ptr<ByteSource> Gunzip(ByteReader compressed);

}  // namespace etalon::text
