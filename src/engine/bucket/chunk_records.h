// The payload of a chunk (v1::ChunkPayload), read and written without a copy of each record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace etalon::bucket {

// As v1::ChunkRecord.
struct ChunkRecord {
  std::string_view key;
  std::string_view value;
  bool tombstone = false;
  std::uint64_t life_millis = 0;
  std::string_view range_end = {};  // Only the chunks of transfers may set it.
};

// The key must not be empty.
void AppendChunkRecord(const ChunkRecord& record, std::string* payload);

// The records refer to `payload`. Nullopt if it is malformed.
std::optional<std::vector<ChunkRecord>> ParseChunkRecords(std::string_view payload);

}  // namespace etalon::bucket
