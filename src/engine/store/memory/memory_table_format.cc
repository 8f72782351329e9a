#include "engine/store/memory/memory_table_format.h"

#include <limits>
#include <utility>

#include "engine/store/memory/memory_checkpoint.h"

namespace etalon::store {
namespace {

class MemoryTableBuilder final : public TableBuilder {
 public:
  void Add(std::string_view key, std::string_view value) override { records_.Put(key, value); }
  Result<std::string> Finish() override {
    return CheckpointEncoder(std::move(records_)).Next(std::numeric_limits<std::size_t>::max());
  }

 private:
  PersistentMap records_;
};

class MemoryTableFormat final : public TableFormat {
 public:
  std::uint32_t id() const override { return kMemory; }
  std::unique_ptr<TableBuilder> NewBuilder(std::size_t /*expected_bytes*/) const override {
    return std::make_unique<MemoryTableBuilder>();
  }
  Status Check(Disk& disk, const std::string& path, std::string_view first_key,
               std::string_view last_key) const override {
    ETALON_ASSIGN_OR_RETURN(const PersistentMap records, ReadCheckpoint(disk, path));
    PersistentMap::Cursor record(records);
    record.Seek("");
    const bool begins = record.Valid() && record.key() == first_key;
    record.Seek(std::string(last_key) + '\0');
    if (begins && !record.Valid() && records.Find(last_key) != nullptr) return OkStatus();
    return DataLoss("the table " + path + " does not have the expected keys");
  }
  Result<Batch> Read(Disk& disk, const std::string& path) const override {
    ETALON_ASSIGN_OR_RETURN(const PersistentMap records, ReadCheckpoint(disk, path));
    Batch batch;
    PersistentMap::Cursor record(records);
    for (record.Seek(""); record.Valid(); record.Next()) {
      batch.Put(std::string(record.key()), std::string(record.value()));
    }
    return batch;
  }
};

}  // namespace

std::shared_ptr<const TableFormat> NewMemoryTableFormat() {
  return std::make_shared<MemoryTableFormat>();
}

}  // namespace etalon::store
