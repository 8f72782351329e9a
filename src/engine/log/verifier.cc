#include "engine/log/verifier.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "common/bytes.h"
#include "engine/log/segment_read.h"

namespace etalon::log {
namespace {

// The position of a pass of Verify. Its last segment is fixed at the start, since a slow pass might
// never catch up with the writes.
struct VerifyCursor {
  Position next;
  std::uint32_t last_segment = 0;
};

std::optional<VerifyCursor> DecodeCursor(std::string_view bytes) {
  VerifyCursor cursor;
  const bool valid = GetLe32(&bytes, &cursor.next.segment) &&
                     GetLe32(&bytes, &cursor.next.offset) && GetLe32(&bytes, &cursor.last_segment);
  return valid ? std::optional(cursor) : std::nullopt;
}

std::string EncodeCursor(const VerifyCursor& cursor) {
  std::string bytes;
  if (cursor.next.segment > cursor.last_segment) return bytes;
  PutLe32(&bytes, cursor.next.segment);
  PutLe32(&bytes, cursor.next.offset);
  PutLe32(&bytes, cursor.last_segment);
  return bytes;
}

}  // namespace

void SegmentVerifier::NoteDamage(std::uint32_t segment, const Status& damage) {
  if (segment <= damaged_) return;
  damaged_ = segment;
  damage_ = DataLoss(damage.message());
  logger_.Warning("log_damaged", {{"why", damage.message()}});
}

void SegmentVerifier::Verify(std::string_view cursor, std::uint64_t max_bytes, Done done) {
  VerifyCursor at = DecodeCursor(cursor).value_or(VerifyCursor{{}, writer_.current()});
  at.next = std::max(at.next, Position{std::max(writer_.oldest_kept(), damaged_ + 1), 0});
  const std::uint32_t segment = at.next.segment;
  const std::uint64_t last_sequence = writer_.LastSequenceOf(segment);
  if (segment > at.last_segment || last_sequence == 0) {
    return executor_.Post(tasks_.Bind([done = std::move(done)]() mutable { done(Part()); }));
  }
  SegmentPart part{writer_.Path(segment), writer_.SaltCrcOf(segment), last_sequence,
                   at.next.offset};
  auto checked = std::make_shared<CheckedPart>();
  disk_.readers().Run(
      ReadPriority::kLow,
      [&disk = disk_, part = std::move(part), max_bytes, checked] {
        *checked = CheckPart(disk, part, max_bytes);
      },
      tasks_.Bind([this, at, segment, checked, done = std::move(done)]() mutable {
        // The file may have been removed during the read.
        const Status status = segment < writer_.oldest_kept() ? OkStatus() : checked->status;
        if (!status.ok() && status.code() != Code::kDataLoss) return done(status);
        if (!status.ok()) NoteDamage(segment, status);
        at.next = checked->next == 0 ? Position{segment + 1, 0} : Position{segment, checked->next};
        done(Part{EncodeCursor(at), checked->bytes, status});
      }));
}

}  // namespace etalon::log
