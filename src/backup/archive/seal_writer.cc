#include "backup/archive/seal_writer.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/bucket/time_ranges.h"

namespace etalon::backup {

Status SealWriter::Add(ShardUid shard, v1::JournalResponse& page) {
  seal_.set_latest_expiry_micros(
      std::max(seal_.latest_expiry_micros(), page.latest_expiry_micros()));
  if (page.has_fence()) bucket::MergeFence(page.fence(), seal_.mutable_fence());
  for (const v1::HistoryDigest& term : page.ended_terms())
    ended_terms_[{shard, term.term()}] = term;
  if (page.entries().empty()) return OkStatus();
  for (const std::string& entry : page.entries()) bytes_ += entry.size();
  v1::SegmentRun& run = *segment_.add_runs();
  run.set_shard(shard.value());
  run.mutable_entries()->Swap(page.mutable_entries());
  return bytes_ >= segment_bytes_ ? UploadSegment() : OkStatus();
}

Status SealWriter::UploadSegment() {
  if (!uploads_) uploads_ = store_.StartUploads();
  const std::string path = layout_.SegmentOf(name_, segments());
  ETALON_ASSIGN_OR_RETURN(const std::string stored,
                          EncodeSegment(std::exchange(segment_, {}), seal_.add_segments()));
  bytes_ = 0;
  return uploads_->Add(path, stored);
}

Result<v1::Seal> SealWriter::Finish() {
  if (bytes_ > 0) ETALON_RETURN_IF_ERROR(UploadSegment());
  if (uploads_) ETALON_RETURN_IF_ERROR(uploads_->Finish());
  uploads_.reset();
  v1::Seal seal = seal_;
  for (const auto& [key, history] : ended_terms_) {
    v1::JournalCursor& term = *seal.add_ended_terms();
    term.set_shard(key.first.value());
    *term.mutable_history() = history;
  }
  return seal;
}

void SealWriter::Discard() {
  uploads_.reset();
  std::vector<std::string> paths;
  paths.reserve(static_cast<std::size_t>(segments()));
  for (int i = 0; i < segments(); ++i) paths.push_back(layout_.SegmentOf(name_, i));
  // Retention deletes any that remain.
  if (!paths.empty()) (void)store_.Delete(paths);
}

}  // namespace etalon::backup
