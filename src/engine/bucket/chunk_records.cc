#include "engine/bucket/chunk_records.h"

#include <cstddef>
#include <protozero/pbf_writer.hpp>

#include "etalon/v1/log.pb.h"
#include "proto/elements.h"

namespace etalon::bucket {
namespace {

// Of a tag and a varint. A field with the value 0 is not written.
std::size_t FieldBytes(std::uint64_t varint) {
  return varint == 0 ? 0 : 1 + static_cast<std::size_t>(protozero::length_of_varint(varint));
}

std::string_view NextBytes(protozero::pbf_reader& fields) {
  const protozero::data_view bytes = fields.get_view();
  return {bytes.data(), bytes.size()};
}

// Throws protozero::exception.
ChunkRecord ParseChunkRecord(std::string_view bytes) {
  using protozero::pbf_wire_type;
  using protozero::tag_and_type;
  ChunkRecord record;
  for (protozero::pbf_reader fields(bytes.data(), bytes.size()); fields.next();) {
    switch (fields.tag_and_type()) {
      case tag_and_type(v1::ChunkRecord::kKeyFieldNumber, pbf_wire_type::length_delimited):
        record.key = NextBytes(fields);
        break;
      case tag_and_type(v1::ChunkRecord::kValueFieldNumber, pbf_wire_type::length_delimited):
        record.value = NextBytes(fields);
        break;
      case tag_and_type(v1::ChunkRecord::kTombstoneFieldNumber, pbf_wire_type::varint):
        record.tombstone = fields.get_uint64() != 0;
        break;
      case tag_and_type(v1::ChunkRecord::kLifeMillisFieldNumber, pbf_wire_type::varint):
        record.life_millis = fields.get_uint64();
        break;
      case tag_and_type(v1::ChunkRecord::kRangeEndFieldNumber, pbf_wire_type::length_delimited):
        record.range_end = NextBytes(fields);
        break;
      default:
        fields.skip();
    }
  }
  return record;
}

}  // namespace

void AppendChunkRecord(const ChunkRecord& record, std::string* payload) {
  const auto& [key, value, tombstone, life_millis, range_end] = record;
  const std::size_t size = FieldBytes(key.size()) + key.size() + FieldBytes(value.size()) +
                           value.size() + FieldBytes(tombstone ? 1 : 0) + FieldBytes(life_millis) +
                           FieldBytes(range_end.size()) + range_end.size();
  protozero::pbf_writer records(*payload);
  protozero::pbf_writer fields(records, v1::ChunkPayload::kRecordsFieldNumber, size);
  fields.add_bytes(v1::ChunkRecord::kKeyFieldNumber, key.data(), key.size());
  if (!value.empty()) {
    fields.add_bytes(v1::ChunkRecord::kValueFieldNumber, value.data(), value.size());
  }
  if (tombstone) fields.add_bool(v1::ChunkRecord::kTombstoneFieldNumber, true);
  if (life_millis != 0) fields.add_uint64(v1::ChunkRecord::kLifeMillisFieldNumber, life_millis);
  if (!range_end.empty()) {
    fields.add_bytes(v1::ChunkRecord::kRangeEndFieldNumber, range_end.data(), range_end.size());
  }
}

std::optional<std::vector<ChunkRecord>> ParseChunkRecords(std::string_view payload) {
  std::vector<ChunkRecord> records;
  const auto take = [&](std::string_view bytes) { records.push_back(ParseChunkRecord(bytes)); };
  if (!ForEachElement(payload, v1::ChunkPayload::kRecordsFieldNumber, take)) return std::nullopt;
  return records;
}

}  // namespace etalon::bucket
