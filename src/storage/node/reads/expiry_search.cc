#include "storage/node/reads/expiry_search.h"

#include <algorithm>

#include "engine/store/expiring_value.h"

namespace etalon::storage {

Result<ExpirySearch::Findings> ExpirySearch::Run(const store::Snapshot& snapshot,
                                                 std::deque<store::KeyRange> ranges) {
  while (!ranges.empty() && !Full()) {
    store::KeyRange& range = ranges.front();
    const auto it = snapshot.Iterate(range.begin, range.end, store::ReadMode::kBulk);
    while (it->Valid() && !Full()) ETALON_RETURN_IF_ERROR(Step(*it));
    ETALON_RETURN_IF_ERROR(it->status());
    if (it->Valid()) {
      range.begin = it->key();
    } else {
      ranges.pop_front();
    }
  }
  findings_.unread = std::move(ranges);
  if (steps_ > 0) {
    findings_.yield =
        std::max(static_cast<double>(findings_.expired.size()) / static_cast<double>(steps_),
                 static_cast<double>(expired_bytes_) / static_cast<double>(bytes_));
  }
  findings_.bytes = bytes_;
  return std::move(findings_);
}

bool ExpirySearch::Full() const {
  return findings_.expired.size() >= kMaxFound || steps_ >= kMaxSteps || bytes_ >= kMaxBytes;
}

Status ExpirySearch::Step(store::Iterator& it) {
  ++steps_;
  bytes_ += it.key().size() + it.value().size();
  ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                          store::ParseDataKey(it.key(), bucket_count_));
  const auto space = spaces_.lower_bound(parts.space);
  if (space != spaces_.end() && *space == parts.space) {
    Examine(it.key(), parts, it.value());
    it.Next();
    return OkStatus();
  }
  const std::string next = space == spaces_.end()
                               ? store::DataPrefixEnd(parts.prefix)
                               : store::RecordKey(std::string(parts.prefix), *space, "");
  // Many sharding keys have a single record, and a step is far cheaper than a seek.
  it.Next();
  if (it.Valid() && it.key() < next) it.Seek(next);
  return OkStatus();
}

void ExpirySearch::Examine(std::string_view key, const store::DataKeyParts& parts,
                           std::string_view stored) {
  const bool dropped = !filter_.HasTtl(parts.space);
  UnixTime expiry;
  if (!dropped) {
    // Reads report a malformed value. It must not keep the records after it from being removed.
    const Result<store::ExpiringValue> record =
        bucket::DecodeCorrected(stored, filter_.corrections.get());
    if (!record.ok() || record->expires_at_millis == 0) return;
    expiry = FromUnixMillis(record->expires_at_millis);
  }
  if (expiry <= filter_.settled) {
    findings_.expired.push_back({std::string(key), parts.value, expiry});
    expired_bytes_ += key.size() + stored.size();
    if (!dropped) return;
  }
  UnixTime& earliest =
      findings_.earliest.try_emplace(store::BaseBucketOf(key), expiry).first->second;
  earliest = std::min(earliest, expiry);
}

}  // namespace etalon::storage
