// The keys that were written during a resumable transfer (docs/internals/transfer.md).
//
// Every replica of the source stores one list of keys for each log entry that wrote to the
// transfer's buckets. A new leader reads the lists to forward what the target still lacks.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/store/batch.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"

namespace etalon::bucket {

class ForwardJournal {
 public:
  struct Slice {
    std::vector<std::string> keys;  // In the order of their writes, with repetitions.
    LogIndex up_to;                 // It holds all keys that were written up to this entry.
    std::vector<store::KeyRange> ranges = {};  // The range deletes of the same entries.
  };

  // Records a store key that the current entry writes or deletes.
  void Add(const TransferId& id, std::string_view key);
  // Records a range that the current entry deletes. It needs format 6.
  void AddRange(const TransferId& id, const store::KeyRange& range);
  // Moves the current entry's lists into the batch.
  void EndEntry(LogIndex index, store::Batch* batch);

  // Deletes the lists of the entries up to and including `up_to`.
  static void Trim(const TransferId& id, LogIndex up_to, store::Batch* batch);
  // Reads the lists of the entries in (after, up_to], and stops after the list that reaches
  // `max_bytes`. May wait for the disk.
  static Result<Slice> Read(const store::Snapshot& snapshot, const TransferId& id, LogIndex after,
                            LogIndex up_to, std::size_t max_bytes);

 private:
  std::map<TransferId, std::string> lists_;
};

}  // namespace etalon::bucket
