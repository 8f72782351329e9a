// The buckets of a backup, with their files (docs/reference/backup-format.md).
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "backup/byte_stream.h"
#include "backup/format/coverage.h"
#include "backup/format/manifest.h"
#include "backup/temp_table.h"
#include "common/status.h"

namespace etalon::backup {

// The entries are in a TempTable, so any call can fail as that does. Threads: one at a time.
class Index {
 public:
  explicit Index(std::uint32_t bucket_count)
      : bucket_count_(bucket_count), coverage_(bucket_count) {}

  // DATA_LOSS unless the text is an index that passes CheckComplete. `name` is for that message.
  static Result<Index> Decode(const ByteSource& text, std::uint32_t bucket_count,
                              const std::string& name, const Gaps& gaps = {});
  Status Encode(const ByteSink& sink) const;

  // DATA_LOSS, without a change, unless the coverage accepts the bucket.
  Status Add(const BucketCopy& copy) { return Insert(copy, EncodeBucket(copy)); }
  // DATA_LOSS unless every routing value is either covered or missing in `gaps`.
  Status CheckComplete(const Gaps& gaps) const;

  // These visit in key order, until `visit` fails.
  Status ForEachBucket(const std::function<Status(const BucketCopy&)>& visit) const;
  // A file that has no places of its own gets those of its bucket.
  Status ForEachFile(const std::function<Status(const DataFile&)>& visit) const;

  std::uint32_t bucket_count() const { return bucket_count_; }
  const Coverage& coverage() const { return coverage_; }
  std::uint64_t buckets() const { return buckets_; }  // A run counts once.
  std::uint64_t encoded_bytes() const { return encoded_bytes_; }
  // The backups in whose directories the files are.
  const std::set<std::string>& directories() const { return directories_; }

 private:
  Status Insert(const BucketCopy& copy, std::string_view line);

  const std::uint32_t bucket_count_;
  Coverage coverage_;
  TempTable lines_;  // By the bucket's first place.
  std::uint64_t buckets_ = 0;
  std::uint64_t encoded_bytes_ = 0;
  std::set<std::string> directories_;
};

}  // namespace etalon::backup
