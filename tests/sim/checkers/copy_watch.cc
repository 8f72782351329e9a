#include "sim/checkers/copy_watch.h"

#include "engine/bucket/collection_time.h"
#include "engine/store/keys.h"

namespace etalon::sim {

namespace {

bool SameRecords(const storage::Shard& a, const storage::Shard& b, const store::KeyRange& range) {
  const auto one = a.store().NewSnapshot()->NewIterator(range.begin, range.end);
  const auto other = b.store().NewSnapshot()->NewIterator(range.begin, range.end);
  for (;; one->Next(), other->Next()) {
    if (!one->status().ok() || !other->status().ok()) return true;  // A disk is damaged.
    if (!one->Valid() || !other->Valid()) return one->Valid() == other->Valid();
    if (one->key() != other->key() || one->value() != other->value()) return false;
  }
}

}  // namespace

// A replica that has all of it.
const storage::Shard* CopyWatch::TargetOf(const bucket::Outgoing& transfer) const {
  for (int shard : collection_.shards()) {
    for (const storage::Node* node : collection_.NodesOf(shard)) {
      if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) continue;
      const bucket::StateMachine& state = node->shard()->state();
      if (state.shard() != transfer.target) break;
      const auto incoming = state.incoming().find(transfer.id);
      if (incoming != state.incoming().end() && incoming->second.prepared) return node->shard();
    }
  }
  return nullptr;
}

std::string CopyWatch::Check(const storage::Shard& now) {
  const bucket::StateMachine& state = now.state();
  for (const auto& [id, transfer] : state.incoming()) {
    if (transfer.mismatch) return "what arrives by " + ToString(id) + " is not what was sent";
  }
  for (const auto& [id, transfer] : state.outgoing()) {
    const std::optional<bucket::Row> row = state.FindRow(transfer.set.front().bucket);
    if (row && row->status == bucket::RowStatus::kSending && state.ttl_spaces() != nullptr) {
      const storage::Shard* const prepared = TargetOf(transfer);
      const UnixTime settled = state.SettledTime(RoutingValue(transfer.set.front().bucket));
      // The target may have undone a wrong time before the source.
      const UnixTime wall =
          SimClock::kWallStart +
          std::chrono::floor<UnixTime::duration>(collection_.world().now().time_since_epoch());
      if (prepared != nullptr && prepared->state().collection_time() < settled &&
          !bucket::IsAheadOfClocks(settled, wall)) {
        return "the target of " + ToString(id) + " is behind the time that readers may have seen";
      }
    }
    if (!row || row->status != bucket::RowStatus::kSent || compared_.contains(id)) continue;
    const storage::Shard* const target = TargetOf(transfer);
    if (target == nullptr) continue;
    compared_.insert(id);
    for (const bucket::BucketEpoch& member : transfer.set) {
      const BucketId bucket{transfer.level, member.bucket};
      if (!SameRecords(now, *target, store::BucketRange(bucket, state.bucket_count())))
        return "the copies of bucket " + ToString(bucket) + " differ after " + ToString(id);
    }
  }
  return "";
}

}  // namespace etalon::sim
