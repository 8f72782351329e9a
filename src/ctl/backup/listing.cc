#include "ctl/backup/listing.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "common/text/utf8.h"

namespace etalon::ctl {
namespace {

Cell UntrustedCell(const std::string& text) {
  constexpr std::size_t kMaxBytes = 300;
  return {text::Printable(text, kMaxBytes), text};
}

Cell ShardByCell(const v1::ShardBy& shard_by) {
  const std::string type = backup::SpecName(shard_by.type());
  const std::string hash = backup::SpecName(shard_by.hash());
  return {fmt::format("{},{},{}", UntrustedCell(shard_by.field()).text, type, hash),
          {{"field", shard_by.field()}, {"type", type}, {"hash", hash}}};
}

Cell TookCell(const backup::Manifest& manifest) {
  const auto millis = static_cast<std::uint64_t>(manifest.finished_millis) -
                      static_cast<std::uint64_t>(manifest.started_millis);
  if (manifest.finished_millis < manifest.started_millis) return Unknown();
  return {HumanMillis(millis), millis};
}

}  // namespace

nlohmann::json BackupSummary(const backup::Manifest& manifest) {
  return {{"id", manifest.id},
          {"collection", ToHex(manifest.collection.value())},
          {"records", manifest.records},
          {"bytes", manifest.bytes},
          {"storedBytes", manifest.stored_bytes},
          {"uploadedBytes", manifest.uploaded_bytes},
          {"startedMillis", manifest.started_millis},
          {"finishedMillis", manifest.finished_millis}};
}

Table BackupTable(const std::vector<backup::ListedBackup>& backups) {
  const std::vector<Column> columns = {"ID",
                                       "COLLECTION",
                                       "NAME",
                                       "LABEL",
                                       "RECORDS",
                                       {"SIZE", "bytes"},
                                       {"STORED", "storedBytes"},
                                       {"UPLOADED", "uploadedBytes"},
                                       {"TOOK", "tookMillis"},
                                       {"BUCKETS", "bucketCount"},
                                       {"SHARD-BY", "shardBy"},
                                       "ERROR"};
  Table table(columns);
  for (const backup::ListedBackup& listed : backups) {
    std::vector<Cell> row = {listed.id, ToHex(listed.collection.value())};
    if (listed.manifest.ok()) {
      const backup::Manifest& m = *listed.manifest;
      row.insert(row.end(), {UntrustedCell(m.collection_name), UntrustedCell(m.label), m.records,
                             Bytes(m.bytes), Bytes(m.stored_bytes), Bytes(m.uploaded_bytes),
                             TookCell(m), m.bucket_count, ShardByCell(m.shard_by), None()});
    } else {
      row.resize(columns.size() - 1, Unknown());
      row.push_back(UntrustedCell(listed.manifest.status().message()));
    }
    table.Row(std::move(row));
  }
  return table;
}

}  // namespace etalon::ctl
