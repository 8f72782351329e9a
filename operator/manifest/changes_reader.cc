#include "operator/manifest/changes_reader.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "common/text/utf8.h"
#include "operator/manifest/security_reader.h"

namespace etalon::controller {
namespace {

constexpr std::size_t kMaxConsumers = 16;
constexpr std::size_t kMaxConsumerName = 63;
constexpr std::uint64_t kMinJournalBytes = 1U << 20;
constexpr std::uint64_t kMinRetentionSeconds = 10;
constexpr std::uint64_t kMaxRetentionSeconds = 3'153'600'000;  // 100 years.

}  // namespace

void ReadChanges(YamlReader* spec_reader, CollectionSpec* spec) {
  YamlReader reader = spec_reader->Map("changes");
  ChangesSpec out;
  out.retention_seconds = reader.Number("retentionSeconds", out.retention_seconds,
                                        kMinRetentionSeconds, kMaxRetentionSeconds);
  out.retired_seconds =
      reader.Number("retiredShardSeconds", out.retired_seconds, 0, kMaxRetentionSeconds);
  out.max_bytes = reader.Quantity("maxBytesPerShard", out.max_bytes);
  if (out.max_bytes < kMinJournalBytes) {
    reader.Error("maxBytesPerShard", "must be a size of at least 1Mi");
  }
  for (const std::string& name : reader.Strings("consumers")) {
    if (!IsObjectName(name, kMaxConsumerName, "-")) {
      reader.Error("consumers",
                   fmt::format("\"{}\" must have 1 to {} lowercase letters, digits and '-', and "
                               "neither start nor end with '-'",
                               text::Printable(name), kMaxConsumerName));
    } else if (!out.consumers.insert(name).second) {
      reader.Error("consumers", fmt::format("{} is listed twice", name));
    }
  }
  if (out.consumers.size() > kMaxConsumers) {
    reader.Error("consumers", fmt::format("at most {} are allowed", kMaxConsumers));
  }
  reader.Finish();
  if (spec_reader->HasValue("changes")) spec->changes = std::move(out);
}

}  // namespace etalon::controller
