#include "engine/bucket/checksum.h"

#include <algorithm>
#include <utility>

#include "common/crc32c.h"
#include "engine/bucket/change_journal.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/rows.h"

namespace etalon::bucket {

ChecksumRun::ChecksumRun(std::unique_ptr<store::Snapshot> snapshot, LogIndex applied,
                         std::vector<store::KeyRange> skipped)
    : snapshot_(std::move(snapshot)),
      left_{ChangeJournalKeys().begin, StateKeys().end},
      skipped_(std::move(skipped)) {
  response_.set_applied_index(applied.value());
  std::sort(skipped_.begin(), skipped_.end(),
            [](const auto& a, const auto& b) { return a.begin > b.begin; });
}

bool ChecksumRun::Skips(std::string_view key) {
  while (!skipped_.empty() && skipped_.back().end <= key) skipped_.pop_back();
  return !skipped_.empty() && skipped_.back().begin <= key;
}

// Each part has its own iterator, because an iterator keeps replaced table files on the disk.
Result<bool> ChecksumRun::Read(std::uint64_t bytes) {
  for (std::uint64_t read = 0;;) {
    const auto it = snapshot_->Iterate(left_.begin, left_.end, store::ReadMode::kBulk);
    for (; it->Valid(); it->Next()) {
      if (read >= bytes) {
        left_.begin = it->key();
        return false;
      }
      const std::uint64_t size = it->key().size() + it->value().size();
      read += size;
      if (Skips(it->key())) continue;
      hash_ = ChainChunk(hash_, Crc32c(it->key()), Crc32c(it->value()));
      if (in_records_) response_.set_records(response_.records() + 1);
      response_.set_bytes_read(response_.bytes_read() + size);
    }
    ETALON_RETURN_IF_ERROR(it->status());
    if (in_records_) {
      response_.set_checksum(hash_);
      return true;
    }
    in_records_ = true;
    left_ = store::DataRange();
  }
}

}  // namespace etalon::bucket
