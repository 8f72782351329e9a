// A RocksDB store with several tables in each of several levels, and a sweep of read faults.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/store/testing/model.h"
#include "engine/store/testing/rocksdb_harness.h"

namespace etalon::store {

// Upper levels overwrite, delete and range-delete records of lower ones, so that a reader which
// loses a level returns stale and deleted records. Nothing is cached: each read goes to a file.
class LayeredStore {
 public:
  static constexpr int kKeys = 400;

  struct Table {
    std::string path;
    int level = 0;
    std::uint64_t data_bytes = 0;  // Filter, index and other metadata follow the data blocks.
  };
  using KeyOf = std::function<std::string(int)>;
  using Output = std::vector<std::string>;
  // Appends each piece that it would pass on to a client or peer, until it ends or fails.
  using Reader = std::function<Status(Output&)>;

  // `key_of` gives ascending keys for 0 to kKeys. Without `copies`, the tables have no copies of
  // their metadata, as after a full disk.
  explicit LayeredStore(KeyOf key_of, bool copies = false);

  Store& store() { return *store_; }
  const Model& model() const { return model_; }
  // Ordered by level, and by key within the levels below 0.
  const std::vector<Table>& tables() const { return tables_; }
  RocksDbHarness& harness() { return harness_; }

  void Close() { store_.reset(); }
  Status Reopen();
  Status Checkpoint();
  // Adds puts, deletes and range deletes that stay in memory.
  void WriteWithoutCheckpoint();

  // Runs `reader` with a flipped bit, a permanent EIO and a single EIO in each data block of each
  // table. It must give its whole output, or a prefix of it and an error that names the table.
  // Returns the output without faults.
  Output ExpectCompleteOrError(const Reader& reader);

 private:
  void WriteTables();
  // Overwrites every `step`-th key from `first` on with bytes that do not compress. Their size
  // comes first, which makes each value a valid list of a transfer's journal as well.
  void PutEvery(int step, int first, Batch& batch);

  const KeyOf key_of_;
  Random random_{23};
  RocksDbHarness harness_{1};
  Model model_;
  std::vector<Table> tables_;
  std::unique_ptr<Store> store_;
};

}  // namespace etalon::store
