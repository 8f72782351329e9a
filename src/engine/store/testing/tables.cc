#include "engine/store/testing/tables.h"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>

#include <fstream>
#include <memory>

#include "common/check.h"

namespace etalon::store {

Result<std::vector<std::string>> CompactIntoTables(const std::string& dir,
                                                   std::uint64_t table_bytes) {
  rocksdb::Options options;
  options.disable_auto_compactions = true;
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(options, dir, &opened);
  const std::unique_ptr<rocksdb::DB> db(opened);
  if (!status.ok()) return Internal(status.ToString());

  std::vector<rocksdb::LiveFileMetaData> tables;
  db->GetLiveFilesMetaData(&tables);
  std::vector<std::string> inputs;
  inputs.reserve(tables.size());
  for (const rocksdb::LiveFileMetaData& table : tables) inputs.push_back(table.name);
  rocksdb::CompactionOptions compaction;
  compaction.compression = rocksdb::kLZ4Compression;
  compaction.output_file_size_limit = table_bytes;
  std::vector<std::string> outputs;
  status = db->CompactFiles(compaction, inputs, options.num_levels - 1, -1, &outputs);
  if (!status.ok()) return Internal(status.ToString());
  return outputs;
}

Result<std::uint64_t> EndOfDataBlocks(const std::string& path) {
  const rocksdb::Options options;
  rocksdb::SstFileReader reader(options);
  const rocksdb::Status status = reader.Open(path);
  if (!status.ok()) return Internal(status.ToString());
  return reader.GetTableProperties()->data_size;
}

void FlipBit(const std::string& path, std::uint64_t offset) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(static_cast<std::streamoff>(offset));
  const int byte = file.get();
  file.seekp(static_cast<std::streamoff>(offset));
  file.put(static_cast<char>(byte ^ 0x40)).flush();
  ETALON_CHECK(file.good(), "cannot change a byte of a file");
}

}  // namespace etalon::store
