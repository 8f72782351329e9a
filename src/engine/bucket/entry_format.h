// Whether this program can apply a log entry, which a newer program may have written.
#pragma once

#include <cstdint>

#include "common/status.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// NEWER_FORMAT if the entry has parts that this program does not know. `format` is the one in
// force.
Status CheckUnderstood(const v1::LogEntry& entry, std::uint32_t format);

}  // namespace etalon::bucket
