// Keeps compactions from writing a table across the place where a transfer adds its next records.
// RocksDB could not put those into the deepest level if a table there spanned them.
#pragma once

#include <rocksdb/sst_partitioner.h>

#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace etalon::store {

// Thread-safe.
class Frontiers final : public rocksdb::SstPartitionerFactory {
 public:
  // Later compactions into the deepest level begin a new table at `key`, until newer keys displace
  // it.
  void Add(std::string key);
  // Until the next call, compactions into any level also begin a new table at each of these keys.
  void SetCuts(std::vector<std::string> cuts);

  const char* Name() const override { return "EtalonFrontiers"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable std::mutex mutex_;
  std::deque<std::string> keys_;  // The oldest first.
  std::vector<std::string> cuts_;
};

}  // namespace etalon::store
