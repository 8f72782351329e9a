#include "engine/store/rocksdb/rocksdb_manifest.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/bytes.h"
#include "common/crc32c.h"

namespace etalon::store {
namespace {

// A record of RocksDB's log format: le32 masked CRC-32C of type and payload, le16 payload size, u8
// type, payload. An update that does not fit into its block continues in further records.
struct ManifestRecord {
  static constexpr std::size_t kBlockBytes = 32 << 10;
  static constexpr std::size_t kHeaderBytes = 7;

  std::size_t end = 0;
  bool valid = false;
  bool begins_update = false;
};

// The header must lie within `file`.
ManifestRecord ManifestRecordAt(std::string_view file, std::size_t at) {
  constexpr std::uint32_t kCrcMask = 0xa282ead8;
  constexpr std::size_t kFullType = 1;
  constexpr std::size_t kFirstType = 2;
  constexpr std::size_t kLastType = 4;
  std::string_view in = file.substr(at);
  std::uint32_t crc = 0;
  GetLe32(&in, &crc);
  const auto byte = [in](std::size_t i) -> std::size_t { return static_cast<std::uint8_t>(in[i]); };
  const std::size_t size = byte(0) | byte(1) << 8U;
  const std::size_t type = byte(2);
  const std::size_t end = at + ManifestRecord::kHeaderBytes + size;
  return {.end = std::min(end, file.size()),
          .valid = type >= kFullType && type <= kLastType && end <= file.size() &&
                   crc == std::rotr(Crc32c(in.substr(2, 1 + size)), 15) + kCrcMask,
          .begins_update = type == kFullType || type == kFirstType};
}

std::optional<std::size_t> FirstInvalidRecord(std::string_view file) {
  for (std::size_t at = 0; at + ManifestRecord::kHeaderBytes <= file.size();) {
    const ManifestRecord record = ManifestRecordAt(file, at);
    if (!record.valid) return at;
    const std::size_t left = ManifestRecord::kBlockBytes - record.end % ManifestRecord::kBlockBytes;
    at = record.end + (left < ManifestRecord::kHeaderBytes ? left : 0);
  }
  return std::nullopt;
}

// The part of the first sector that precedes the record belongs to earlier writes.
bool HasZeroSector(std::string_view file, std::size_t at) {
  constexpr std::size_t kSectorBytes = 512;
  for (const std::size_t end = ManifestRecordAt(file, at).end; at < end;) {
    const std::string_view part = file.substr(at, kSectorBytes - at % kSectorBytes);
    if (part.find_first_not_of('\0') == std::string_view::npos) return true;
    at += part.size();
  }
  return false;
}

// If so, the record at `at` may have been synced.
bool LaterUpdateExists(std::string_view file, std::size_t at) {
  for (++at; at + ManifestRecord::kHeaderBytes <= file.size(); ++at) {
    const ManifestRecord record = ManifestRecordAt(file, at);
    if (record.valid && record.begins_update) return true;
  }
  return false;
}

}  // namespace

bool IsValidManifest(std::string_view bytes) { return !FirstInvalidRecord(bytes); }

std::string_view WithoutTornUpdate(std::string_view bytes) {
  const std::optional<std::size_t> torn = FirstInvalidRecord(bytes);
  // The first record is synced before CURRENT names the manifest.
  if (!torn || *torn == 0) return bytes;
  if (!HasZeroSector(bytes, *torn) || LaterUpdateExists(bytes, *torn)) return bytes;
  return bytes.substr(0, *torn);
}

}  // namespace etalon::store
