// Answers to calls, written without a message in between.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon {

// A serialized v1::CallReply, which is a v1::ClientReply as well. That of a write that went well
// needs no allocation.
std::string EncodeReply(std::uint64_t id, const Status& status, std::string_view result);

}  // namespace etalon
