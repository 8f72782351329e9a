// Collects the journal entries of one interval in segments, and describes them in a seal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "backup/format/archive_files.h"
#include "backup/object_store.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

// It holds one segment in memory. Threads: one at a time.
class SealWriter {
 public:
  // `store` must outlive it.
  SealWriter(ObjectStore& store, ArchiveLayout layout, SealName name, std::size_t segment_bytes)
      : store_(store), layout_(std::move(layout)), name_(name), segment_bytes_(segment_bytes) {}

  // Takes the entries out of the page.
  Status Add(ShardUid shard, v1::JournalResponse& page);
  // Makes the segments durable, and returns a seal with what the pages have shown. The caller adds
  // the rest, and stores it.
  Result<v1::Seal> Finish();
  // Deletes the segments if it can. Only if the seal will never be stored.
  void Discard();

  const SealName& name() const { return name_; }
  int segments() const { return seal_.segments_size(); }

 private:
  Status UploadSegment();

  ObjectStore& store_;
  const ArchiveLayout layout_;
  const SealName name_;
  const std::size_t segment_bytes_;
  std::unique_ptr<Uploads> uploads_;
  v1::Segment segment_;
  std::size_t bytes_ = 0;
  v1::Seal seal_;
  std::map<std::pair<ShardUid, std::uint64_t>, v1::HistoryDigest> ended_terms_;
};

}  // namespace etalon::backup
