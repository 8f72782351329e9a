#include "engine/log/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/log/segment_read.h"

namespace etalon::log {

namespace {

Status Lost(const std::string& path, std::uint64_t offset, std::string_view what) {
  return DataLoss(fmt::format("{} at offset {}: {}", path, offset, what));
}

constexpr char kUnreadable[] = "the disk cannot read it";

// Enough for the first record of most segments.
constexpr std::uint64_t kHeadBytes = 32u << 10;

// One segment file in memory, or its beginning with at least the first record.
struct Loaded {
  std::uint32_t number = 0;
  std::string path;
  std::uint64_t size = 0;
  std::string bytes;
  std::vector<std::uint64_t> bad_blocks;  // As in ReadableBytes.
  Status bad_header;                      // If it is not OK, no record can be verified.
  SegmentHeader header;
  std::uint64_t first_sequence = 0;  // of its first record; 0 when there is none
  std::optional<Content::Start> start;
};

Result<Loaded> Load(Disk& disk, const std::string& dir, std::uint32_t number,
                    std::uint64_t max_bytes) {
  Loaded segment;
  segment.number = number;
  segment.path = dir + "/" + SegmentName(number);
  ETALON_ASSIGN_OR_RETURN(segment.size, disk.Size(segment.path));
  ETALON_ASSIGN_OR_RETURN(
      ReadableBytes read,
      ReadAroundBadBlocks(disk, segment.path, 0, std::min(segment.size, max_bytes)));
  segment.bytes = std::move(read.bytes);
  segment.bad_blocks = std::move(read.bad_blocks);
  const Result<SegmentHeader> header = DecodeSegmentHeader(segment.bytes);
  if (!header.ok()) {
    const Status status = header.status();
    if (status.reason() == Reason::kNewerFormat) return status.Annotate(segment.path);
    const bool unreadable = !segment.bad_blocks.empty() && segment.bad_blocks.front() == 0;
    segment.bad_header = Lost(segment.path, 0, unreadable ? kUnreadable : status.message());
    return segment;
  }
  segment.header = *header;
  if (header->number != number) {
    return Lost(segment.path, 0, fmt::format("this is segment {}", header->number));
  }
  if (const auto first = RecordReader(segment.bytes, segment.header).Next()) {
    segment.first_sequence = first->sequence;
    if (auto content = DecodeContent(first->payload); content.ok()) segment.start = content->start;
  } else if (max_bytes < segment.size) {
    return Load(disk, dir, number, max_bytes * 8);
  }
  return segment;
}

// A replica whose last entry is of its current term holds a prefix of that term's leader's log, so
// nothing is replaced until the term changes.
bool IsWithinOneTerm(const Loaded& segment, const Loaded& next) {
  if (!segment.start || !next.start || segment.start->reset || next.start->reset) return false;
  const Term term = segment.start->base_term;
  return segment.start->hard_state.term == term && next.start->hard_state.term == term &&
         next.start->base_term == term && segment.start->base_index <= next.start->base_index &&
         segment.first_sequence < next.first_sequence && segment.size <= UINT32_MAX;
}

// Numbers of the segments, without a gap; paths of unfinished files.
struct Listing {
  std::vector<std::uint32_t> numbers;
  std::vector<std::string> leftovers;
};

Result<Listing> ListSegments(Disk& disk, const std::string& dir) {
  Listing out;
  const Result<std::vector<std::string>> names = disk.List(dir);
  if (!names.ok()) {
    if (names.status().code() == Code::kNotFound) return out;
    return names.status();
  }
  for (const std::string& name : *names) {
    if (name.ends_with(kUnfinished)) out.leftovers.push_back(dir + "/" + name);
    const std::uint32_t number = SegmentNumber(name);
    if (number == 0) continue;
    if (!out.numbers.empty() && number != out.numbers.back() + 1) {
      return Lost(dir + "/" + SegmentName(out.numbers.back() + 1), 0, "the segment is missing");
    }
    out.numbers.push_back(number);
  }
  return out;
}

class Recovery {
 public:
  Recovery(const RecoverySink& sink, std::uint32_t oldest) : sink_(sink), oldest_(oldest) {}

  // Segments in order; `next` follows, if there is one.
  Status Take(const Loaded& segment, const Loaded* next);
  // The same for a segment that IsWithinOneTerm, without its records.
  Status Skip(const Loaded& segment, const Loaded& next);
  Found Finish() { return std::move(found_); }

 private:
  Status TakeRecord(const Loaded& segment, const RecordReader::Record& record);
  // Fails unless the segment's records may end where `reader` stands.
  Status CheckEnd(const Loaded& segment, const Loaded* next, const RecordReader& reader);
  Status OnDamage(const Loaded& segment, const Status& damage);

  const RecoverySink& sink_;
  const std::uint32_t oldest_;
  Found found_;
  bool after_damage_ = false;        // No record has followed it yet.
  std::uint64_t group_offset_ = 0;   // of the group that the last record belongs to
  std::uint64_t group_durable_ = 0;  // by which its records are known
  // Where the records end. A life that finds a torn end begins the next segment, and may lose power
  // in its first write: then that one is torn as well. What follows must be unused.
  enum class End : unsigned char { kNotMet, kTorn, kPassed } end_ = End::kNotMet;
};

Status Recovery::TakeRecord(const Loaded& segment, const RecordReader::Record& record) {
  const auto lost = [&](std::string_view what) { return Lost(segment.path, record.offset, what); };
  Tail& tail = found_.tail;
  const bool first = record.offset == kSegmentHeaderBytes;
  const bool resumes = std::exchange(after_damage_, false);
  if (!resumes && !tail.segments.empty() && record.sequence != tail.last_sequence + 1) {
    return lost("records are missing before this one");
  }
  const std::uint64_t end = record.offset + RecordBytes(record.payload.size());
  if (end > UINT32_MAX) return lost("the segment is too long");
  const Result<Content> content = DecodeContent(record.payload);
  if (!content.ok()) return lost(content.status().message());
  if (content->start.has_value() != first) return lost("a start record is misplaced");
  const Position position{segment.number, static_cast<std::uint32_t>(record.offset)};
  if (const Status status = sink_.record(position, *content, record.payload); !status.ok()) {
    return lost(status.message());
  }
  if (first || resumes || record.durable != group_durable_) group_offset_ = record.offset;
  group_durable_ = record.durable;
  tail.segments[segment.number] = {segment.header.salt, end, record.sequence};
  tail.last_sequence = record.sequence;
  return OkStatus();
}

Status Recovery::Skip(const Loaded& segment, const Loaded& next) {
  const auto lost = [&](std::string_view what) {
    return Lost(segment.path, kSegmentHeaderBytes, what);
  };
  Tail& tail = found_.tail;
  if (end_ != End::kNotMet) return lost("records after the end of the log");
  const bool resumes = std::exchange(after_damage_, false);
  if (!resumes && !tail.segments.empty() && segment.first_sequence != tail.last_sequence + 1) {
    return lost("records are missing before this one");
  }
  const Status status =
      sink_.skipped({.start = *segment.start,
                     .next = *next.start,
                     .records = {segment.number, kSegmentHeaderBytes},
                     .bytes = static_cast<std::uint32_t>(segment.size - kSegmentHeaderBytes)});
  if (!status.ok()) return lost(status.message());
  tail.last_sequence = next.first_sequence - 1;
  tail.segments[segment.number] = {segment.header.salt, segment.size, tail.last_sequence};
  return OkStatus();
}

Status Recovery::Take(const Loaded& segment, const Loaded* next) {
  if (!segment.bad_header.ok()) return OnDamage(segment, segment.bad_header);
  RecordReader reader(segment.bytes, segment.header);
  // Records from that sequence on are the next segment's: what else this one holds is a torn tail
  // that a later life left behind.
  const std::uint64_t limit = next ? next->first_sequence : 0;
  do {
    while (end_ == End::kNotMet) {
      const bool first = reader.offset() == kSegmentHeaderBytes;
      if (!first && !after_damage_ && limit != 0 && found_.tail.last_sequence + 1 >= limit) break;
      const auto record = reader.Next();
      if (!record || (!first && limit != 0 && record->sequence >= limit)) break;
      ETALON_RETURN_IF_ERROR(TakeRecord(segment, *record));
    }
    const Status end = CheckEnd(segment, next, reader);
    if (end.ok()) break;
    ETALON_RETURN_IF_ERROR(OnDamage(segment, end));
  } while (reader.SkipDamage());
  return OkStatus();
}

Status Recovery::OnDamage(const Loaded& segment, const Status& damage) {
  after_damage_ = true;
  end_ = End::kNotMet;
  found_.torn_bytes = 0;
  // The writer removes only the segments that it knows, and must leave no gap.
  for (std::uint32_t number = oldest_; number <= segment.number; ++number) {
    found_.tail.segments.try_emplace(number);
  }
  return sink_.damaged(segment.number, damage);
}

Status Recovery::CheckEnd(const Loaded& segment, const Loaded* next, const RecordReader& reader) {
  const auto lost = [&](std::string_view what) {
    return Lost(segment.path, reader.offset(), what);
  };
  const bool first = reader.offset() == kSegmentHeaderBytes;
  const std::uint64_t expected = found_.tail.last_sequence + 1;
  if (next != nullptr && next->first_sequence != 0) {
    if (first || after_damage_ || expected != next->first_sequence) {
      return lost("a corrupt record before the end of the log");
    }
    return OkStatus();
  }
  if (!first && !after_damage_) {
    found_.tail.group_offset = group_offset_;
    found_.tail.group = segment.bytes.substr(group_offset_, reader.offset() - group_offset_);
  }
  // No later segment has records, so this one is as long as it was made, and its records may end in
  // a torn group.
  const std::uint64_t rest = reader.Rest();
  // A bad block may hold the next record, or the proof that an invalid one was durable.
  for (const std::uint64_t block : segment.bad_blocks) {
    if (block + ReadableBytes::kBlockBytes <= reader.offset()) continue;
    if (rest != 0 || block < reader.offset() + kRecordHeaderBytes) {
      return Lost(segment.path, block, kUnreadable);
    }
  }
  if (end_ == End::kPassed && rest != 0) return lost("records after the end of the log");
  if (first && end_ == End::kNotMet && found_.tail.segments.empty() && segment.number != 1) {
    return lost("no readable record, and the earlier segments are missing");
  }
  if (rest != 0 && reader.DurableInRest() >= expected)
    return lost("a corrupt record that was durable");
  if (segment.bytes.size() < segment.header.size) {
    // A later life gives the space back, but only once a record in the next segment is durable.
    if (next) return Lost(next->path, kSegmentHeaderBytes, "its first record is corrupt");
    return Lost(segment.path, segment.bytes.size(), "the file is truncated");
  }
  found_.torn_bytes += rest;
  // A segment is written to only after the one before is durable as a whole.
  if (first) {
    end_ = End::kPassed;
  } else if (rest != 0) {
    end_ = End::kTorn;
  }
  return OkStatus();
}

}  // namespace

Result<Found> Recover(Disk& disk, const std::string& dir, std::uint32_t verified_segments,
                      const RecoverySink& sink) {
  ETALON_ASSIGN_OR_RETURN(Listing listing, ListSegments(disk, dir));
  Recovery recovery(sink, listing.numbers.empty() ? 1 : listing.numbers.front());
  std::optional<Loaded> segment;
  for (const std::uint32_t number : listing.numbers) {
    const std::uint32_t newer = listing.numbers.back() - number;
    const bool whole = newer == 0 || newer < verified_segments;
    ETALON_ASSIGN_OR_RETURN(Loaded next, Load(disk, dir, number, whole ? UINT64_MAX : kHeadBytes));
    if (segment && newer + 1 >= verified_segments && IsWithinOneTerm(*segment, next)) {
      ETALON_RETURN_IF_ERROR(recovery.Skip(*segment, next));
    } else if (segment) {
      if (segment->bytes.size() < segment->size) {
        ETALON_ASSIGN_OR_RETURN(segment, Load(disk, dir, segment->number, UINT64_MAX));
      }
      ETALON_RETURN_IF_ERROR(recovery.Take(*segment, &next));
    }
    segment = std::move(next);
  }
  if (segment) ETALON_RETURN_IF_ERROR(recovery.Take(*segment, nullptr));
  Found found = recovery.Finish();
  found.tail.leftovers = std::move(listing.leftovers);
  return found;
}

}  // namespace etalon::log
