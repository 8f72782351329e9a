#include "storage/node/base/scrub_record.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "common/bytes.h"
#include "common/crc32c.h"

namespace etalon::storage {
namespace {

constexpr std::string_view kScrubMagic = "ETSC";
constexpr std::uint32_t kScrubFormat = 1;
constexpr std::uint64_t kMaxScrubFileBytes = 1 << 20;
// A wrong clock must not overflow the age.
constexpr std::chrono::microseconds kMaxScrubAge = std::chrono::hours(24 * 3650);

void PutScrubText(std::string* out, std::string_view text) {
  PutLe32(out, static_cast<std::uint32_t>(text.size()));
  out->append(text);
}

bool GetScrubText(std::string_view* in, std::string* text) {
  std::uint32_t size = 0;
  if (!GetLe32(in, &size) || size > in->size()) return false;
  text->assign(in->substr(0, size));
  in->remove_prefix(size);
  return true;
}

}  // namespace

std::optional<ScrubRecord> ReadScrubRecord(Disk& disk, UnixTime now) {
  const Result<std::string> bytes = ReadWhole(disk, kScrubFile, kMaxScrubFileBytes);
  if (!bytes.ok() || !bytes->starts_with(kScrubMagic)) return std::nullopt;
  std::string_view in = std::string_view(*bytes).substr(kScrubMagic.size());
  std::uint32_t crc = 0;
  std::uint32_t format = 0;
  std::uint32_t state = 0;
  std::uint32_t in_log = 0;
  std::uint64_t written_at = 0;
  std::uint64_t age = 0;
  ScrubRecord record;
  const bool valid =
      GetLe32(&in, &crc) && crc == Crc32c(in) && GetLe32(&in, &format) && format == kScrubFormat &&
      GetLe32(&in, &state) && state <= v1::Integrity::DAMAGED && GetLe32(&in, &in_log) &&
      GetLe64(&in, &written_at) && GetLe64(&in, &age) && GetScrubText(&in, &record.generation) &&
      GetScrubText(&in, &record.cause) && GetScrubText(&in, &record.position.cursor);
  if (!valid) return std::nullopt;
  record.state = static_cast<v1::Integrity::State>(state);
  record.position.in_log = in_log != 0;
  const UnixTime then = FromUnixMicros(written_at);
  const auto stopped = then == UnixTime() || now < then ? UnixTime::duration() : now - then;
  record.age = std::min(FromUnixMicros(age).time_since_epoch() + stopped, kMaxScrubAge);
  return record;
}

DiskJob WriteScrubRecord(const ScrubRecord& record, UnixTime now) {
  std::string body;
  PutLe32(&body, kScrubFormat);
  PutLe32(&body, static_cast<std::uint32_t>(record.state));
  PutLe32(&body, record.position.in_log ? 1 : 0);
  PutLe64(&body, UnixMicros(now));
  PutLe64(&body, static_cast<std::uint64_t>(record.age / std::chrono::microseconds(1)));
  PutScrubText(&body, record.generation);
  PutScrubText(&body, record.cause);
  PutScrubText(&body, record.position.cursor);
  std::string bytes(kScrubMagic);
  PutLe32(&bytes, Crc32c(body));
  return ReplaceFile(kScrubFile, std::move(bytes.append(body)));
}

}  // namespace etalon::storage
