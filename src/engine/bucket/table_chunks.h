// Chunks whose records are in a table file beside the log (docs/internals/tables.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "engine/consensus/types.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

inline constexpr std::string_view kTablesDir = "tables";

// Relative to the root of the node's disk.
std::string TablePath(std::uint64_t id);

// Nullopt if the chunk has records or is malformed.
std::optional<v1::TableFile> TableOf(const v1::Chunk& chunk);
std::optional<v1::TableFile> TableOf(const v1::Control& control);

// The steps of a restore count as the chunks of a transfer with this ID, which no real one has.
// Each step without a table may be the last.
inline constexpr TransferId kRestoreTransfer{};

struct LoggedChunk {
  TransferId transfer;
  std::optional<v1::TableFile> table;
  bool last = false;
};
// The chunk of a log entry, if it has one. Copies neither calls nor records.
std::optional<LoggedChunk> PeekChunk(const consensus::Entry& entry);

}  // namespace etalon::bucket
