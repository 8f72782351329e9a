#include "engine/bucket/forward_journal.h"

#include <cstdint>
#include <utility>

#include "common/bytes.h"
#include "engine/bucket/meta_codec.h"

namespace etalon::bucket {

// A list is a sequence of be32(size of the key) and the key.
void ForwardJournal::Add(const TransferId& id, std::string_view key) { PutSized(&lists_[id], key); }

// No store key is empty, so an empty one announces the two ends of a range.
void ForwardJournal::AddRange(const TransferId& id, const store::KeyRange& range) {
  Add(id, "");
  Add(id, range.begin);
  Add(id, range.end);
}

void ForwardJournal::EndEntry(LogIndex index, store::Batch* batch) {
  for (auto& [id, list] : lists_) batch->Put(ForwardKey(id, index), std::move(list));
  lists_.clear();
}

void ForwardJournal::Trim(const TransferId& id, LogIndex up_to, store::Batch* batch) {
  batch->DeleteRange(ForwardKey(id, LogIndex()), ForwardKey(id, up_to.Next()));
}

Result<ForwardJournal::Slice> ForwardJournal::Read(const store::Snapshot& snapshot,
                                                   const TransferId& id, LogIndex after,
                                                   LogIndex up_to, std::size_t max_bytes) {
  Slice slice{.keys = {}, .up_to = up_to};
  std::size_t bytes = 0;
  const auto it = snapshot.Iterate(ForwardKey(id, after.Next()), ForwardKey(id, up_to.Next()),
                                   store::ReadMode::kBulk);
  for (; it->Valid(); it->Next()) {
    for (std::string_view list = it->value(); !list.empty();) {
      std::string_view key;
      std::string_view begin;
      std::string_view end;
      if (!GetSized(&list, &key) ||
          (key.empty() && !(GetSized(&list, &begin) && GetSized(&list, &end)))) {
        return DataLoss("the journal of transfer " + ToString(id) + " is corrupt");
      }
      if (key.empty()) {
        slice.ranges.push_back({std::string(begin), std::string(end)});
      } else {
        slice.keys.emplace_back(key);
      }
    }
    bytes += it->value().size();
    if (bytes >= max_bytes) {
      std::string_view suffix = it->key().substr(it->key().size() - sizeof(std::uint64_t));
      std::uint64_t index = 0;
      GetBe64(&suffix, &index);
      slice.up_to = LogIndex(index);
      return slice;
    }
  }
  ETALON_RETURN_IF_ERROR(it->status());
  return slice;
}

}  // namespace etalon::bucket
