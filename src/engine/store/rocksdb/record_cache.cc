#include "engine/store/rocksdb/record_cache.h"

#include <functional>

namespace etalon::store {
namespace {

// There is one slot for this much memory, which suits records of up to 200 bytes.
constexpr std::size_t kBytesPerSlot = 256;

}  // namespace

std::size_t RecordCache::SlotOf(std::string_view key) const {
  return std::hash<std::string_view>()(key) % slots_.size();
}

std::optional<std::string_view> RecordCache::Get(std::string_view key) const {
  if (slots_.empty()) return std::nullopt;
  const Slot& slot = slots_[SlotOf(key)];
  const std::string_view record = slot.record;
  if (slot.generation != generation_ || record.substr(0, slot.key_size) != key) return std::nullopt;
  return record.substr(slot.key_size);
}

void RecordCache::Put(std::string_view key, std::string_view value) {
  const std::size_t size = key.size() + value.size();
  if (size > kMaxRecordBytes || max_bytes_ < kBytesPerSlot) return;
  if (slots_.empty()) {
    slots_.resize(max_bytes_ / kBytesPerSlot);
    bytes_ = slots_.size() * sizeof(Slot);
  }
  Slot& slot = slots_[SlotOf(key)];
  if (slot.record.size() != size) {
    // The old record goes even if the new one does not fit, so a full cache keeps turning over.
    bytes_ -= slot.record.size();
    slot.generation = 0;
    std::string().swap(slot.record);
    if (bytes_ + size > max_bytes_) return;
    std::string(size, '\0').swap(slot.record);
    bytes_ += size;
  }
  slot.generation = generation_;
  slot.key_size = key.size();
  slot.record.assign(key).append(value);
}

}  // namespace etalon::store
