#include "backup/format/index.h"

namespace etalon::backup {

Result<Index> Index::Decode(const ByteSource& text, std::uint32_t bucket_count,
                            const std::string& name, const Gaps& gaps) {
  const auto named = [&name](const Status& status) {
    return status.code() == Code::kDataLoss ? status.Annotate("the index " + name + " is invalid")
                                            : status;
  };
  Index index(bucket_count);
  LineSplitter lines([&](std::string_view line) {
    const Result<BucketCopy> copy = DecodeBucket(line);
    return named(copy.ok() ? index.Insert(*copy, line) : copy.status());
  });
  ETALON_RETURN_IF_ERROR(text([&lines](std::string_view piece) { return lines.Add(piece); }));
  ETALON_RETURN_IF_ERROR(lines.Finish());
  ETALON_RETURN_IF_ERROR(named(index.CheckComplete(gaps)));
  return index;
}

Status Index::Encode(const ByteSink& sink) const {
  return lines_.ForEach(
      [&sink](const std::string&, const std::string& line) { return sink(line + '\n'); });
}

Status Index::Insert(const BucketCopy& copy, std::string_view line) {
  if (!coverage_.Accepts(copy.bucket, copy.count)) {
    return DataLoss("bucket " + ToString(copy.bucket) + " is invalid or listed twice");
  }
  const PlaceRange places = PlacesOf(copy.bucket, bucket_count_, copy.count);
  for (const DataFile& file : copy.files) {
    if (file.places.empty() || places.Covers(file.places)) continue;
    return DataLoss("a file lies outside bucket " + ToString(copy.bucket));
  }
  ETALON_RETURN_IF_ERROR(lines_.Put(TempTable::KeyOf(places.begin), line));
  coverage_.Add(copy.bucket, copy.count);
  ++buckets_;
  encoded_bytes_ += line.size() + 1;
  for (const DataFile& file : copy.files) directories_.insert(file.backup);
  return OkStatus();
}

Status Index::CheckComplete(const Gaps& gaps) const {
  if (coverage_.complete() && gaps.missing.empty()) return OkStatus();
  Coverage all = coverage_;
  for (const std::uint32_t number : gaps.missing) {
    const BucketId bucket{gaps.level, number};
    if (!all.Add(bucket))
      return DataLoss("the manifest lists bucket " + ToString(bucket) + " as missing");
  }
  if (all.complete()) return OkStatus();
  return DataLoss("bucket " + std::to_string(all.FirstMissing().value_or(0)) + " is missing");
}

Status Index::ForEachBucket(const std::function<Status(const BucketCopy&)>& visit) const {
  return lines_.ForEach([&visit](const std::string&, const std::string& line) {
    const Result<BucketCopy> copy = DecodeBucket(line);
    return copy.ok() ? visit(*copy) : copy.status();
  });
}

Status Index::ForEachFile(const std::function<Status(const DataFile&)>& visit) const {
  return ForEachBucket([&](const BucketCopy& copy) {
    for (DataFile file : copy.files) {
      if (file.places.empty()) file.places = PlacesOf(copy.bucket, bucket_count_, copy.count);
      ETALON_RETURN_IF_ERROR(visit(file));
    }
    return OkStatus();
  });
}

}  // namespace etalon::backup
