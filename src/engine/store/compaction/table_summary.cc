#include "engine/store/compaction/table_summary.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "common/bytes.h"
#include "engine/store/keys.h"

namespace etalon::store {
namespace {

constexpr std::size_t kMaxSamples = 64;
constexpr std::size_t kPositionBytes = 16;
constexpr std::string_view kFirstDataKey(&kDataPrefix, 1);

// A compaction copies a range deletion into each output that it overlaps, where it counts only
// between the first and the last key. It may not cover every version of those two keys.
std::vector<DeletedRange> ClipAndMerge(std::vector<DeletedRange> ranges,
                                       const TableBounds& bounds) {
  std::sort(ranges.begin(), ranges.end(),
            [](const DeletedRange& a, const DeletedRange& b) { return a.begin < b.begin; });
  std::vector<DeletedRange> merged;
  for (DeletedRange& range : ranges) {
    if (range.begin < bounds.smallest) range.begin = bounds.smallest + '\0';
    range.end = std::min(range.end, bounds.largest);
    if (range.sequence == 0) range.sequence = bounds.sequence;
    if (range.begin >= range.end) continue;
    if (merged.empty() || merged.back().end < range.begin) {
      merged.push_back(std::move(range));
    } else {
      merged.back().end = std::max(merged.back().end, range.end);
      merged.back().sequence = std::max(merged.back().sequence, range.sequence);
    }
  }
  return merged;
}

}  // namespace

void TableSummary::Builder::AddRecord(std::string_view key, std::uint64_t bytes) {
  if (samples_.empty() || bytes_ - samples_.back().bytes_before >= stride_) {
    if (samples_.size() == kMaxSamples) {
      for (std::size_t i = 0; i < kMaxSamples / 2; ++i) samples_[i] = samples_[2 * i];
      samples_.resize(kMaxSamples / 2);
      stride_ = bytes_ / samples_.size();
    }
    samples_.push_back({PositionOf(key), bytes_});
  }
  bytes_ += bytes;
  last_key_.assign(key.substr(0, kPositionBytes));
}

void TableSummary::Builder::AddDeletedRange(const DeletedRange& range) {
  PutSized(&deleted_, range.begin);
  PutSized(&deleted_, range.end);
  PutBe64(&deleted_, range.sequence);
}

std::string TableSummary::Builder::Encode() const {
  std::vector<Sample> samples = samples_;
  samples.push_back({PositionAfter(last_key_), bytes_});
  std::string out;
  PutBe32(&out, static_cast<std::uint32_t>(samples.size()));
  for (const Sample& sample : samples) {
    PutBe64(&out, static_cast<std::uint64_t>(sample.position >> 64));
    PutBe64(&out, static_cast<std::uint64_t>(sample.position));
    PutBe64(&out, sample.bytes_before);
  }
  return out + deleted_;
}

std::optional<TableSummary> TableSummary::Decode(std::string_view encoded,
                                                 const TableBounds& bounds) {
  TableSummary summary;
  std::uint32_t count = 0;
  if (!GetBe32(&encoded, &count) || count == 0) return std::nullopt;
  for (; count > 0; --count) {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    std::uint64_t bytes = 0;
    if (!GetBe64(&encoded, &high) || !GetBe64(&encoded, &low) || !GetBe64(&encoded, &bytes)) {
      return std::nullopt;
    }
    summary.samples_.push_back({Position{high} << 64 | low, bytes});
  }
  std::vector<DeletedRange> ranges;
  while (!encoded.empty()) {
    DeletedRange& range = ranges.emplace_back();
    std::string_view begin;
    std::string_view end;
    if (!GetSized(&encoded, &begin) || !GetSized(&encoded, &end) ||
        !GetBe64(&encoded, &range.sequence)) {
      return std::nullopt;
    }
    range.begin = begin;
    range.end = end;
    if (range.sequence != 0) summary.may_hide_own_records_ = true;
  }
  summary.deleted_ = ClipAndMerge(std::move(ranges), bounds);
  return summary;
}

TableSummary TableSummary::Uniform(const TableBounds& bounds) {
  TableSummary summary;
  summary.samples_ = {{PositionOf(bounds.smallest), 0}, {PositionAfter(bounds.largest), 1}};
  return summary;
}

double TableSummary::ShareOf(std::string_view begin, std::string_view end) const {
  const auto total = static_cast<double>(samples_.back().bytes_before);
  if (total == 0) return 0;
  const double before_end = end.empty() ? total : BytesBefore(PositionOf(end));
  return std::max(0.0, before_end - BytesBefore(PositionOf(begin))) / total;
}

TableSummary::Position TableSummary::PositionOf(std::string_view key) {
  Position position = 0;
  for (std::size_t i = 0; i < kPositionBytes; ++i) {
    position = position << 8 | (i < key.size() ? static_cast<unsigned char>(key[i]) : 0U);
  }
  return position;
}

TableSummary::Position TableSummary::PositionAfter(std::string_view key) {
  const Position position = PositionOf(key);
  return std::max<Position>(position, position + 1);
}

double TableSummary::BytesBefore(Position position) const {
  if (position <= samples_.front().position) return 0;
  if (position >= samples_.back().position) {
    return static_cast<double>(samples_.back().bytes_before);
  }
  const auto after = std::partition_point(samples_.begin(), samples_.end(),
                                          [&](const Sample& s) { return s.position < position; });
  const Sample& before = *std::prev(after);
  // Almost all positions between a metadata key and a data key are unused, and precede the data.
  const Position data = PositionOf(kFirstDataKey);
  const Position from = before.position < data && data < after->position ? data : before.position;
  const double fraction = position <= from ? 0
                                           : static_cast<double>(position - from) /
                                                 static_cast<double>(after->position - from);
  return static_cast<double>(before.bytes_before) +
         fraction * static_cast<double>(after->bytes_before - before.bytes_before);
}

}  // namespace etalon::store
