#include "operator/manifest/storage_reader.h"

#include <cstdint>

namespace etalon::controller {
namespace {

LostReplicasSpec ReadLostReplicas(YamlReader reader) {
  LostReplicasSpec out;
  out.after_seconds =
      static_cast<std::uint32_t>(reader.Number("afterSeconds", out.after_seconds, 60, 2'592'000));
  out.max_lost_nodes =
      static_cast<std::uint32_t>(reader.Number("maxLostNodes", out.max_lost_nodes, 1, 1000));
  reader.Finish();
  return out;
}

AutoGrowSpec ReadAutoGrow(YamlReader reader) {
  AutoGrowSpec out;
  reader.Require("maxSize", "it limits what the volumes may cost");
  out.max_bytes = reader.Quantity("maxSize", 0);
  out.at_percent = static_cast<std::uint32_t>(reader.Number("atPercent", out.at_percent, 50, 95));
  out.by_percent = static_cast<std::uint32_t>(reader.Number("byPercent", out.by_percent, 10, 400));
  out.min_interval_seconds = static_cast<std::uint32_t>(
      reader.Number("minIntervalSeconds", out.min_interval_seconds, 0, 2'592'000));
  reader.Finish();
  return out;
}

}  // namespace

void ReadStorage(YamlReader reader, CollectionSpec* spec) {
  spec->storage_image = reader.String("image");
  if (reader.HasValue("replaceLostReplicas"))
    spec->replace_lost_replicas = ReadLostReplicas(reader.Map("replaceLostReplicas"));
  if (reader.HasValue("autoGrow")) spec->auto_grow = ReadAutoGrow(reader.Map("autoGrow"));
  for (const char* key :
       {"dataVolumeClaim", "volumeRetention", "resources", "pod", "antiAffinity", "memoryBudget",
        "diskReserve", "electionTimeoutMilliseconds", "syncTimeoutMilliseconds",
        "scrubIntervalHours", "replaceLostReplicas", "autoGrow"})
    reader.Ignore(key);
  reader.Finish();
}

}  // namespace etalon::controller
