#include "engine/store/rocksdb/rocksdb_table_format.h"

#include <rocksdb/env.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>

#include <utility>

#include "engine/store/rocksdb/rocksdb_block_cache.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_database.h"
#include "engine/store/rocksdb/rocksdb_options.h"

namespace etalon::store {
namespace {

class StringFile final : public rocksdb::WritableFile {
 public:
  explicit StringFile(std::string& bytes) : bytes_(bytes) {}

  using rocksdb::WritableFile::Append;
  rocksdb::Status Append(const rocksdb::Slice& data) override {
    bytes_.append(data.data(), data.size());
    return rocksdb::Status::OK();
  }
  rocksdb::Status Close() override { return rocksdb::Status::OK(); }
  rocksdb::Status Flush() override { return rocksdb::Status::OK(); }
  rocksdb::Status Sync() override { return rocksdb::Status::OK(); }
  std::uint64_t GetFileSize() override { return bytes_.size(); }

 private:
  std::string& bytes_;
};

// Directs a new file into a string.
class StringEnv final : public rocksdb::EnvWrapper {
 public:
  explicit StringEnv(std::string& bytes) : EnvWrapper(Default()), bytes_(bytes) {}

  rocksdb::Status NewWritableFile(const std::string& /*path*/,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& /*options*/) override {
    *file = std::make_unique<StringFile>(bytes_);
    return rocksdb::Status::OK();
  }
  rocksdb::Status DeleteFile(const std::string& /*path*/) override { return rocksdb::Status::OK(); }

 private:
  std::string& bytes_;
};

class RocksDbTableBuilder final : public TableBuilder {
 public:
  RocksDbTableBuilder(rocksdb::Options options, std::size_t expected_bytes) {
    bytes_.reserve(expected_bytes + expected_bytes / 8);
    options.env = &env_;
    // A small buffer stays in the processor's cache.
    rocksdb::EnvOptions file;
    file.writable_file_max_buffer_size = std::size_t{64} << 10U;
    writer_ = std::make_unique<rocksdb::SstFileWriter>(file, options, /*column_family=*/nullptr,
                                                       /*invalidate_page_cache=*/false);
    status_ = writer_->Open("table");
  }

  void Add(std::string_view key, std::string_view value) override {
    if (status_.ok()) status_ = writer_->Put(ToSlice(key), ToSlice(value));
  }
  Result<std::string> Finish() override {
    if (status_.ok()) status_ = writer_->Finish();
    if (!status_.ok()) return Internal("cannot build a table: " + status_.ToString());
    return std::move(bytes_);
  }

 private:
  std::string bytes_;
  StringEnv env_{bytes_};
  std::unique_ptr<rocksdb::SstFileWriter> writer_;
  rocksdb::Status status_;
};

class RocksDbTableFormat final : public TableFormat {
 public:
  explicit RocksDbTableFormat(std::string root) : root_(std::move(root)) {
    TableCatalog::InstallSummaries(options_);
  }

  std::uint32_t id() const override { return kRocksDb; }
  std::unique_ptr<TableBuilder> NewBuilder(std::size_t expected_bytes) const override {
    return std::make_unique<RocksDbTableBuilder>(options_, expected_bytes);
  }
  Status Check(Disk& /*disk*/, const std::string& path, std::string_view first_key,
               std::string_view last_key) const override {
    rocksdb::SstFileReader reader(options_);
    if (const rocksdb::Status opened = reader.Open(root_ + '/' + path); !opened.ok()) {
      return DataLoss("the table " + path + " cannot be opened: " + opened.ToString());
    }
    const rocksdb::ReadOptions read;
    const std::unique_ptr<rocksdb::Iterator> record(reader.NewIterator(read));
    record->SeekToFirst();
    const bool begins = record->Valid() && ToView(record->key()) == first_key;
    record->SeekToLast();
    if (begins && record->Valid() && ToView(record->key()) == last_key) return OkStatus();
    return DataLoss("the table " + path + " does not have the expected keys");
  }
  Result<Batch> Read(Disk& /*disk*/, const std::string& path) const override {
    rocksdb::SstFileReader reader(options_);
    rocksdb::Status status = reader.Open(root_ + '/' + path);
    Batch batch;
    if (status.ok()) {
      const rocksdb::ReadOptions read;
      const std::unique_ptr<rocksdb::Iterator> record(reader.NewIterator(read));
      for (record->SeekToFirst(); record->Valid(); record->Next()) {
        batch.Put(record->key().ToString(), record->value().ToString());
      }
      status = record->status();
    }
    if (!status.ok())
      return DataLoss("the table " + path + " cannot be read: " + status.ToString());
    return batch;
  }
  void Evict(const std::string& path) const override {
    std::unique_ptr<rocksdb::RandomAccessFile> file;
    if (!options_.env->NewRandomAccessFile(root_ + '/' + path, &file, {}).ok()) return;
    file->InvalidateCache(0, /*length=*/0).PermitUncheckedError();  // 0 means up to the end.
  }

 private:
  const std::string root_;
  rocksdb::Options options_ = ToRocksOptions({}, NewBlockCache(0), OpenMode::kExisting);
};

}  // namespace

std::shared_ptr<const TableFormat> NewRocksDbTableFormat(std::string root) {
  return std::make_shared<RocksDbTableFormat>(std::move(root));
}

}  // namespace etalon::store
