#include "engine/store/rocksdb_compression.h"

#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace etalon::store {
namespace {

// The sample consists of evenly spaced groups of consecutive records. A group fills two blocks.
constexpr std::uint64_t kGroups = 16;
constexpr std::uint64_t kGroupBytes = std::uint64_t{8} << 10;

using Sample = std::vector<std::pair<std::string, std::string>>;

// Returns an empty sample if it would contain a record that is larger than a group.
Sample TakeSample(const Delta& delta, const TablePlan& plan) {
  const std::uint64_t stride = delta.Bytes(plan.begin, plan.end) / kGroups + 1;
  Sample sample;
  std::uint64_t offset = 0;
  std::uint64_t next_group = 0;
  std::uint64_t wanted = 0;
  Delta::Cursor record(delta);
  for (record.Seek(plan.begin); record.Valid(); record.Next()) {
    if (!plan.end.empty() && plan.end <= record.key()) break;
    if (record.tombstone()) continue;
    const std::uint64_t bytes = record.key().size() + record.value().size();
    offset += bytes;
    if (offset > next_group) {
      next_group = (offset / stride + 1) * stride;
      wanted = kGroupBytes;
    }
    if (wanted == 0) continue;
    if (bytes > kGroupBytes) return {};
    sample.emplace_back(record.key(), record.value());
    wanted -= std::min(wanted, bytes);
  }
  return sample;
}

// Returns nothing if RocksDB cannot build the table, as with an empty sample.
std::optional<std::uint64_t> TableBytes(const Sample& sample,
                                        rocksdb::CompressionType compression) {
  const std::unique_ptr<rocksdb::Env> memory(rocksdb::NewMemEnv(rocksdb::Env::Default()));
  rocksdb::Options options;
  options.env = memory.get();
  options.compression = compression;
  rocksdb::SstFileWriter table({}, options, nullptr, /*invalidate_page_cache=*/false);
  rocksdb::Status status = table.Open("/sample");
  for (const auto& [key, value] : sample) {
    if (status.ok()) status = table.Put(key, value);
  }
  rocksdb::ExternalSstFileInfo written;
  if (!status.ok() || !table.Finish(&written).ok()) return std::nullopt;
  return written.file_size;
}

}  // namespace

bool IsCompressible(const Delta& delta, const TablePlan& plan,
                    rocksdb::CompressionType compression) {
  const Sample sample = TakeSample(delta, plan);
  const std::optional<std::uint64_t> plain = TableBytes(sample, rocksdb::kNoCompression);
  const std::optional<std::uint64_t> compressed = TableBytes(sample, compression);
  return !plain || !compressed || *compressed * 100 <= *plain * 98;
}

}  // namespace etalon::store
