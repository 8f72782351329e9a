#include "engine/bucket/record_kinds.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "common/bytes.h"
#include "engine/store/keys.h"

namespace etalon::bucket {
namespace {

constexpr std::string_view kKindPages = "state/kinds/";
constexpr std::size_t kKindsPerPage = 256;

}  // namespace

Status RecordKinds::Load(const store::Snapshot& snapshot, std::uint32_t bucket_count) {
  const std::string prefix = store::MetaKey(kKindPages);
  const auto it = snapshot.NewIterator(prefix, PrefixEnd(prefix));
  for (; it->Valid(); it->Next()) {
    std::string_view name = it->key().substr(prefix.size());
    std::uint32_t page = 0;
    if (!GetBe32(&name, &page) || !name.empty() || page * kKindsPerPage >= bucket_count ||
        it->value().size() != kKindsPerPage) {
      return DataLoss("a page of record kinds is corrupt. Replace this replica's volume");
    }
    flags_.resize(page * kKindsPerPage);
    flags_.append(it->value());
  }
  return it->status();
}

void RecordKinds::Add(std::uint32_t base_bucket, RecordKind kind) {
  if (MayHold(base_bucket, kind)) return;
  const std::size_t page = base_bucket / kKindsPerPage;
  flags_.resize(std::max(flags_.size(), (page + 1) * kKindsPerPage));
  flags_[base_bucket] = static_cast<char>(flags_[base_bucket] | static_cast<char>(kind));
  changed_pages_.insert(static_cast<std::uint32_t>(page));
}

void RecordKinds::PutChanged(store::Batch* batch) {
  for (const std::uint32_t page : changed_pages_) {
    std::string key = store::MetaKey(kKindPages);
    PutBe32(&key, page);
    batch->Put(std::move(key), flags_.substr(page * kKindsPerPage, kKindsPerPage));
  }
  changed_pages_.clear();
}

}  // namespace etalon::bucket
