#include "sim/checkers/table_checks.h"

#include <cstdint>
#include <map>
#include <optional>

#include "engine/bucket/table_chunks.h"
#include "sim/checkers/log_reader.h"

namespace etalon::sim {

std::string CheckTables(Collection& collection, int shard) {
  std::string why;
  std::map<LogIndex, std::uint64_t> checksums;
  for (const NodeName& name : collection.StoragesOf(shard)) {
    const storage::Node* node = collection.storage(name);
    if (node == nullptr || !node->Serving() || !node->shard()->formed()) continue;
    const storage::Shard& replica = *node->shard();
    const LogIndex applied = replica.state().applied_index();
    ForEachControl(replica, applied.Next(), [&](LogIndex, const v1::Control& control) {
      const std::optional<v1::TableFile> table = bucket::TableOf(control);
      if (table && !collection.world().disk(name).Size(bucket::TablePath(table->id())).ok()) {
        why = name + " has logged a table without its file";
      }
    });
    if (replica.state().incoming().empty() && !replica.state().restore()) continue;
    const std::uint64_t checksum = replica.state().Checksum().value().checksum();
    if (checksums.emplace(applied, checksum).first->second != checksum) {
      why = name + " has another checksum than its peers";
    }
  }
  return why;
}

}  // namespace etalon::sim
