#include "engine/bucket/chunk_records.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "etalon/v1/log.pb.h"

namespace etalon::bucket {
namespace {

// Version 0.1.0 reads and writes chunks with Protobuf.
TEST(ChunkRecords, AreEncodedAsByProtobuf) {
  const std::string large(70'000, '\xff');
  const std::string zero(1, '\0');
  const std::vector<ChunkRecord> records = {{"k", "", false, 0},
                                            {zero, large, false, 0},
                                            {large, "", true, 0},
                                            {zero, "", true, 0, large},
                                            {"id", "result", false, 600'000}};
  v1::ChunkPayload expected;
  std::string payload;
  for (const ChunkRecord& record : records) {
    v1::ChunkRecord& message = *expected.add_records();
    message.set_key(std::string(record.key));
    message.set_value(std::string(record.value));
    message.set_tombstone(record.tombstone);
    message.set_life_millis(record.life_millis);
    message.set_range_end(std::string(record.range_end));
    AppendChunkRecord(record, &payload);
  }
  EXPECT_TRUE(payload == expected.SerializeAsString());

  std::string again;
  for (const ChunkRecord& record :
       ParseChunkRecords(payload).value_or(std::vector<ChunkRecord>())) {
    AppendChunkRecord(record, &again);
  }
  EXPECT_TRUE(again == payload);
}

TEST(ChunkRecords, ATruncatedPayloadOrRecordIsMalformed) {
  std::string payload;
  AppendChunkRecord({"key", "value", false, 1000}, &payload);
  for (payload.pop_back(); !payload.empty(); payload.pop_back()) {
    EXPECT_FALSE(ParseChunkRecords(payload).has_value()) << payload.size();
  }
  EXPECT_FALSE(ParseChunkRecords("\x0a\x03\x0a\x05k").has_value());
}

}  // namespace
}  // namespace etalon::bucket
