#include "engine/bucket/table_chunks.h"

#include "proto/elements.h"
#include "proto/wire.h"

namespace etalon::bucket {
namespace {

// Empty if the message lacks the field or is malformed.
std::string_view BytesField(std::string_view message, std::uint32_t field) {
  std::string_view found;
  const bool valid = ForEachElement(message, field, [&](std::string_view bytes) { found = bytes; });
  return valid ? found : std::string_view();
}

// The message must be well-formed.
bool BoolField(std::string_view message, std::uint32_t field) {
  protozero::pbf_reader fields(message.data(), message.size());
  return fields.next(field, protozero::pbf_wire_type::varint) && fields.get_uint64() != 0;
}

template <class Message>
std::optional<Message> ParseAs(std::string_view bytes) {
  Message message;
  if (bytes.empty() || !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return std::nullopt;
  return message;
}

}  // namespace

std::string TablePath(std::uint64_t id) { return std::string(kTablesDir) + '/' + ToHex(id); }

std::optional<v1::TableFile> TableOf(const v1::Chunk& chunk) {
  return chunk.table() ? ParseAs<v1::TableFile>(chunk.payload()) : std::nullopt;
}

std::optional<v1::TableFile> TableOf(const v1::Control& control) {
  if (control.restore_table().has_table()) return control.restore_table().table();
  return TableOf(control.chunk());
}

std::optional<LoggedChunk> PeekChunk(const consensus::Entry& entry) {
  if (entry.kind != consensus::EntryKind::kCommands) return std::nullopt;
  const std::string_view control = BytesField(entry.data, v1::LogEntry::kControlFieldNumber);
  if (control.empty()) return std::nullopt;
  const std::string_view restore = BytesField(control, v1::Control::kRestoreTableFieldNumber);
  if (!restore.empty() || !BytesField(control, v1::Control::kRestoreFieldNumber).empty()) {
    const std::string_view table = BytesField(restore, v1::RestoreTable::kTableFieldNumber);
    return LoggedChunk{kRestoreTransfer, ParseAs<v1::TableFile>(table), table.empty()};
  }
  const std::string_view chunk = BytesField(control, v1::Control::kChunkFieldNumber);
  const auto id = ParseAs<v1::TransferId>(BytesField(chunk, v1::Chunk::kIdFieldNumber));
  if (!id) return std::nullopt;
  LoggedChunk logged{etalon::FromProto(*id), std::nullopt,
                     BoolField(chunk, v1::Chunk::kLastFieldNumber)};
  if (BoolField(chunk, v1::Chunk::kTableFieldNumber)) {
    logged.table = ParseAs<v1::TableFile>(BytesField(chunk, v1::Chunk::kPayloadFieldNumber));
  }
  return logged;
}

}  // namespace etalon::bucket
