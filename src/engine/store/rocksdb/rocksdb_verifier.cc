#include "engine/store/rocksdb/rocksdb_verifier.h"

#include <fmt/format.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "common/bytes.h"
#include "engine/store/rocksdb/rocksdb_block_cache.h"
#include "engine/store/rocksdb/rocksdb_files.h"
#include "engine/store/rocksdb/rocksdb_full_disk.h"
#include "engine/store/rocksdb/rocksdb_manifest.h"
#include "engine/store/rocksdb/rocksdb_metadata_copy.h"
#include "engine/store/rocksdb/rocksdb_options.h"

namespace etalon::store {
namespace {

constexpr std::uint64_t kVerifyReadBytes = std::uint64_t{512} << 10;

// Shared by an UncachedFileSystem and its files.
struct UncachedReads {
  std::uint64_t bytes = 0;
  std::uint64_t first_offset = 0;  // A read that begins before it is not made, and is Aborted.
};

class UncachedFile final : public rocksdb::FSRandomAccessFile {
 public:
  UncachedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, UncachedReads& reads)
      : file_(std::move(file)), reads_(reads) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (offset < reads_.first_offset) return rocksdb::IOStatus::Aborted("outside of this part");
    const std::size_t page = std::max<std::size_t>(file_->GetRequiredBufferAlignment(), 4096);
    const std::size_t before = offset % page;
    const std::size_t length = (before + size + page - 1) / page * page;
    std::vector<char> buffer(length + page);
    void* aligned = buffer.data();
    std::size_t space = buffer.size();
    std::align(page, length, aligned, space);
    if (!file_->use_direct_io()) {
      file_->InvalidateCache(offset - before, length).PermitUncheckedError();
    }
    rocksdb::Slice pages;
    rocksdb::IOStatus status = AsDamage(
        file_->Read(offset - before, length, options, &pages, static_cast<char*>(aligned), debug));
    if (!status.ok()) return status;
    const std::size_t copied = ToView(pages).copy(scratch, size, std::min(before, pages.size()));
    *result = rocksdb::Slice(scratch, copied);
    reads_.bytes += copied;
    return status;
  }

 private:
  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  UncachedReads& reads_;
};

// Direct I/O neither uses nor displaces the page cache. A file system without it has the pages
// evicted before they are read.
class UncachedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit UncachedFileSystem(const rocksdb::Env& base) : FileSystemWrapper(base.GetFileSystem()) {}

  const char* Name() const override { return "EtalonUncachedFileSystem"; }
  UncachedReads& reads() { return reads_; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::FileOptions direct = options;
    direct.use_direct_reads = true;
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, direct, &file, debug);
    if (!status.ok()) status = target()->NewRandomAccessFile(path, options, &file, debug);
    if (status.ok()) *result = std::make_unique<UncachedFile>(std::move(file), reads_);
    return AsDamageIfUnreadable(status);
  }

 private:
  UncachedReads reads_;
};

// One part of one table.
class TablePart {
 public:
  TablePart(const rocksdb::Env& base, std::string path, bool copies)
      : path_(std::move(path)),
        copies_(copies),
        files_(std::make_shared<UncachedFileSystem>(base)),
        env_(rocksdb::NewCompositeEnv(files_)) {}

  // Checks the data blocks from `key` on, or the metadata and the first data blocks if there is no
  // key. Afterwards `key` is the first one of the next part, if there is one.
  rocksdb::Status Verify(std::optional<std::string>& key, std::uint64_t max_bytes) {
    const std::optional<std::string> first = std::exchange(key, std::nullopt);
    rocksdb::SstFileReader reader(Options(/*with_filters=*/!first));
    rocksdb::Status status = first ? reader.Open(path_) : OpenAndVerifyMetadata(reader);
    if (!status.ok()) return status;

    rocksdb::ReadOptions options;
    options.readahead_size = std::min(max_bytes, kVerifyReadBytes);
    const std::unique_ptr<rocksdb::Iterator> records(reader.NewIterator(options));
    first ? records->Seek(*first) : records->SeekToFirst();
    const std::uint64_t end = bytes() + std::max<std::uint64_t>(max_bytes, 1);
    while (records->Valid() && bytes() < end) records->Next();
    if (records->Valid()) key = records->key().ToString();
    return records->status();
  }

  rocksdb::Status VerifyOnlyMetadata() {
    rocksdb::SstFileReader reader(Options(/*with_filters=*/true));
    return OpenAndVerifyMetadata(reader);
  }

  std::uint64_t bytes() const { return files_->reads().bytes; }

 private:
  rocksdb::Options Options(bool with_filters) const {
    rocksdb::Options options = ToRocksOptions({}, NewBlockCache(0), OpenMode::kExisting);
    options.env = env_.get();
    // Otherwise the iterator would seek past the blocks with older versions of a key.
    options.max_sequential_skip_in_iterations = std::numeric_limits<std::uint64_t>::max();
    if (!with_filters) {
      options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()->filter_policy.reset();
    }
    return options;
  }

  // Opening a table checks its partitions, but tolerates an unreadable index of the filters.
  // VerifyChecksum checks the metadata first, so it is stopped at the first data block.
  rocksdb::Status OpenAndVerifyMetadata(rocksdb::SstFileReader& reader) {
    if (rocksdb::Status opened = reader.Open(path_); !opened.ok()) return opened;
    const auto properties = reader.GetTableProperties();
    // No checksum covers this field. The store leaves it at 0, and cannot open the table otherwise.
    const auto& own = properties->user_collected_properties;
    if (const auto number = own.find("rocksdb.external_sst_file.global_seqno");
        number != own.end() && number->second.find_first_not_of('\0') != std::string::npos) {
      return rocksdb::Status::Corruption("invalid sequence number in " + path_);
    }
    files_->reads().first_offset = properties->data_size;
    rocksdb::Status status = reader.VerifyChecksum();
    files_->reads().first_offset = 0;
    if (!status.ok() && !status.IsAborted()) return status;
    if (copies_) RenewCopy(properties->data_size);
    return rocksdb::Status::OK();
  }

  void RenewCopy(std::uint64_t begin) {
    std::uint64_t end = 0;
    if (!files_->GetFileSize(path_, {}, &end, nullptr).ok()) return;
    if (MetadataCopyReader(*files_, path_).Covers(begin, end)) return;
    CopyTableMetadata(*files_, path_, begin);
  }

  const std::string path_;
  const bool copies_;
  const std::shared_ptr<UncachedFileSystem> files_;
  const std::unique_ptr<rocksdb::Env> env_;
};

// The live manifest's name, and the size of its complete records.
std::pair<std::string, std::uint64_t> LiveManifest(rocksdb::DB& db) {
  std::vector<std::string> names;
  std::uint64_t size = 0;
  db.GetLiveFiles(names, &size, /*flush_memtable=*/false).PermitUncheckedError();
  const auto is_manifest = [](const std::string& name) { return name.starts_with("/MANIFEST-"); };
  const auto found = std::find_if(names.begin(), names.end(), is_manifest);
  return {found == names.end() ? "" : *found, size};
}

}  // namespace

rocksdb::Status RenewMetadataCopy(const rocksdb::Env& base, const std::string& table) {
  return TablePart(base, table, /*copies=*/true).VerifyOnlyMetadata();
}

std::set<std::uint64_t> FileVerifier::LiveTables() const {
  std::vector<rocksdb::LiveFileMetaData> files;
  database_->db->GetLiveFilesMetaData(&files);
  std::set<std::uint64_t> tables;
  for (const rocksdb::LiveFileMetaData& file : files) tables.insert(file.file_number);
  return tables;
}

std::string FileVerifier::PathOf(std::uint64_t table) const {
  return fmt::format("{}/{:06}.sst", database_->dir, table);
}

// A cursor has the numbers of the pass's last table, of the next table, and of the part.
Result<Store::Verified> FileVerifier::Verify(const std::string& cursor, std::uint64_t max_bytes) {
  const std::set<std::uint64_t> tables = LiveTables();
  std::uint64_t last = 0;
  std::uint64_t next = 0;
  if (std::string_view in = cursor; !GetLe64(&in, &last) || !GetLe64(&in, &next)) {
    last = tables.empty() ? 0 : *tables.rbegin();
  }
  const auto table = tables.lower_bound(next);
  if (table == tables.end() || *table > last) return VerifyManifest();

  std::optional<std::string> key;
  if (*table == next && cursor == latest_cursor_ && !next_key_.empty()) key = next_key_;
  TablePart part(base_, PathOf(*table), may_copy_());
  rocksdb::Status status = part.Verify(key, max_bytes);
  if (!status.ok() && !LiveTables().contains(*table)) status = rocksdb::Status::OK();

  next_key_ = key.value_or("");
  latest_cursor_.clear();
  PutLe64(&latest_cursor_, last);
  PutLe64(&latest_cursor_, key ? *table : *table + 1);
  PutLe64(&latest_cursor_, ++parts_);
  return Conclude({.cursor = latest_cursor_, .bytes = part.bytes(), .damage = {}}, status);
}

Result<Store::Verified> FileVerifier::VerifyManifest() const {
  const auto [name, size] = LiveManifest(*database_->db);
  const std::string path = database_->dir + name;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  UncachedFileSystem files(base_);
  rocksdb::Status status = files.NewRandomAccessFile(path, {}, &file, nullptr);
  std::string bytes(size, '\0');
  for (std::uint64_t at = 0; status.ok() && at < size; at += kVerifyReadBytes) {
    rocksdb::Slice read;
    status = file->Read(at, std::min(kVerifyReadBytes, size - at), {}, &read, &bytes[at], nullptr);
  }
  if (status.ok() && !IsValidManifest(bytes)) {
    status = rocksdb::Status::Corruption("invalid record in " + path);
  }
  if (!status.ok() && LiveManifest(*database_->db).first != name) status = rocksdb::Status::OK();
  // The open database has all that the manifest says, so the next pass finds a new, intact one.
  if (status.IsCorruption()) StartNewManifest(*database_->db);
  return Conclude({.cursor = "", .bytes = size, .damage = {}}, status);
}

Result<Store::Verified> FileVerifier::Conclude(Store::Verified part,
                                               const rocksdb::Status& status) const {
  part.damage = database_->Convert(status);
  if (!part.damage.ok() && part.damage.code() != Code::kDataLoss) return part.damage;
  return part;
}

}  // namespace etalon::store
