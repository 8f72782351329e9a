#include "engine/store/compaction/table_summary.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <iterator>
#include <queue>
#include <set>
#include <utility>

#include "common/bytes.h"
#include "engine/store/keys.h"

namespace etalon::store {
namespace {

constexpr std::size_t kMaxSamples = 65;
// A builder simplifies its samples to a quarter whenever it has this many.
constexpr std::size_t kMaxBuilderSamples = 1024;
// A sample is kept only if it corrects more than this fraction of the table's bytes.
constexpr double kNegligibleError = 1.0 / 4096;
constexpr std::size_t kGroupBytes = 9;  // As in PlacePrefix.
constexpr std::size_t kPositionBytes = 16;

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
  if (!group_ || key.substr(0, kGroupBytes) != std::string_view(last_key_).substr(0, kGroupBytes)) {
    EndGroup();
    group_ = {PositionOf(key), bytes_};
  } else if (SampleIsDue()) {
    AddSample(*group_);
    AddSample({PositionOf(key), bytes_});
  }
  bytes_ += bytes;
  last_key_.assign(key.substr(0, kPositionBytes));
}

bool TableSummary::Builder::SampleIsDue() const {
  return samples_.empty() || bytes_ - samples_.back().bytes_before >= stride_;
}

void TableSummary::Builder::AddSample(const Sample& sample) {
  if (!samples_.empty() && sample.position <= samples_.back().position) return;
  samples_.push_back(sample);
  if (samples_.size() < kMaxBuilderSamples) return;
  samples_ = Simplify(samples_, kMaxBuilderSamples / 4);
  stride_ = 4 * bytes_ / kMaxBuilderSamples;
}

void TableSummary::Builder::EndGroup() {
  if (!group_ || (!SampleIsDue() && samples_.back().position < group_->position)) return;
  AddSample(*group_);
  AddSample({PositionAfter(last_key_), bytes_});
}

void TableSummary::Builder::AddDeletedRange(const DeletedRange& range) {
  PutSized(&deleted_, range.begin);
  PutSized(&deleted_, range.end);
  PutBe64(&deleted_, range.sequence);
}

std::string TableSummary::Builder::Encode() const {
  std::vector<Sample> samples = samples_;
  if (group_ && (samples.empty() || samples.back().position < group_->position)) {
    samples.push_back(*group_);
  }
  samples.push_back({PositionAfter(last_key_), bytes_});
  samples = Simplify(samples, kMaxSamples);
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
  std::array<char, kPositionBytes> padded{};
  key.copy(padded.data(), padded.size());
  std::string_view in(padded.data(), padded.size());
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  GetBe64(&in, &high);
  GetBe64(&in, &low);
  return Position{high} << 64 | low;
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
  return Interpolate(*std::prev(after), *after, position);
}

double TableSummary::Interpolate(const Sample& before, const Sample& after, Position position) {
  // Almost all positions between a metadata key and a data key are unused, and precede the data.
  constexpr Position kData = Position{kDataPrefix} << (8 * (kPositionBytes - 1));
  const Position from = before.position < kData && kData < after.position ? kData : before.position;
  const double fraction = position <= from ? 0
                                           : static_cast<double>(position - from) /
                                                 static_cast<double>(after.position - from);
  return static_cast<double>(before.bytes_before) +
         fraction * static_cast<double>(after.bytes_before - before.bytes_before);
}

// This is the Douglas-Peucker algorithm, with the worst segment split first.
std::vector<TableSummary::Sample> TableSummary::Simplify(const std::vector<Sample>& samples,
                                                         std::size_t max_samples) {
  struct Segment {
    double error = 0;
    std::size_t worst = 0;
    std::size_t first = 0;
    std::size_t last = 0;

    bool operator<(const Segment& other) const { return error < other.error; }
  };
  std::priority_queue<Segment> segments;
  const double negligible = kNegligibleError * static_cast<double>(samples.back().bytes_before);
  const auto add = [&](std::size_t first, std::size_t last) {
    Segment segment{.first = first, .last = last};
    for (std::size_t i = first + 1; i < last; ++i) {
      const double estimate = Interpolate(samples[first], samples[last], samples[i].position);
      const double error = std::abs(estimate - static_cast<double>(samples[i].bytes_before));
      if (error > segment.error) segment = {error, i, first, last};
    }
    if (segment.error > negligible) segments.push(segment);
  };
  std::set<std::size_t> kept = {0, samples.size() - 1};
  add(0, samples.size() - 1);
  while (!segments.empty() && kept.size() < max_samples) {
    const Segment segment = segments.top();
    segments.pop();
    kept.insert(segment.worst);
    add(segment.first, segment.worst);
    add(segment.worst, segment.last);
  }
  std::vector<Sample> simplified;
  simplified.reserve(kept.size());
  for (const std::size_t i : kept) simplified.push_back(samples[i]);
  return simplified;
}

}  // namespace etalon::store
