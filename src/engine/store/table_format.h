// The files that one kind of store can ingest (Batch::AddTable).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/store/batch.h"
#include "env/disk.h"

namespace etalon::store {

// Builds one table in memory.
class TableBuilder {
 public:
  virtual ~TableBuilder() = default;
  // Keys must ascend. Finish reports any failure.
  virtual void Add(std::string_view key, std::string_view value) = 0;
  // Returns the contents of the file. It needs at least one record.
  virtual Result<std::string> Finish() = 0;
};

// Thread-safe. Building and checking take long, so they belong in the read pool.
class TableFormat {
 public:
  // Logs and messages contain these numbers.
  static constexpr std::uint32_t kRocksDb = 1;
  static constexpr std::uint32_t kMemory = 2;

  virtual ~TableFormat() = default;
  virtual std::uint32_t id() const = 0;
  virtual std::unique_ptr<TableBuilder> NewBuilder(std::size_t expected_bytes) const = 0;
  // Ok if the store can open the file, and it begins and ends with these keys. It need not read all
  // of it.
  virtual Status Check(Disk& disk, const std::string& path, std::string_view first_key,
                       std::string_view last_key) const = 0;
  // A Put for each record of the file.
  virtual Result<Batch> Read(Disk& disk, const std::string& path) const = 0;
  // A hint that nobody will read the file soon, so it need not stay in the page cache.
  virtual void Evict(const std::string& /*path*/) const {}
};

}  // namespace etalon::store
