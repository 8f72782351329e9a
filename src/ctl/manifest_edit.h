#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"

namespace etalon::ctl {

// The same text with another spec.shardNum in its ShardedCollection: comments, other documents and
// all other bytes stay as they are. FAILED_PRECONDITION/INVALID_CFG when there is no such number;
// the message starts with `file` and a line.
Result<std::string> WithShardNum(const std::string& manifest, std::uint32_t shard_num,
                                 const std::string& file = "manifest");

}  // namespace etalon::ctl
