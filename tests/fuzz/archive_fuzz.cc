// Any bytes as a seal, a restore point, a segment and the name of one. What is accepted survives a
// round trip. The changes of a segment are replayed, with the same result in memory and on disk.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "backup/format/archive_files.h"
#include "backup/format/data_files.h"
#include "backup/format/manifest.h"
#include "backup/format/replay_plan.h"
#include "backup/replay/replay.h"
#include "backup/testing/fake_runtime.h"
#include "backup/testing/memory_object_store.h"
#include "common/check.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

constexpr std::uint32_t kBucketCount = 2;
constexpr char kPath[] = "fuzzed";

bool IsAccepted(const Status& status) {
  ETALON_CHECK(status.ok() || status.code() == Code::kDataLoss ||
                   status.reason() == Reason::kNewerFormat ||
                   status.reason() == Reason::kUnknownSpace,
               status.ToString());
  return status.ok();
}

void CheckNames(const std::string& name) {
  const ArchiveLayout layout(CollectionId(1), 1);
  if (const std::optional<SealName> seal = ParseSealName(name)) {
    ETALON_CHECK(layout.PathOf(*seal).ends_with("/" + name), "a seal has two names");
    const std::string segment = layout.SegmentOf(*seal, 0);
    ETALON_CHECK(ParseSegmentName(segment.substr(segment.rfind('/') + 1)) == seal->number, segment);
  }
  if (const std::optional<std::uint64_t> number = ParseSegmentName(name)) {
    ETALON_CHECK(name.ends_with(".zst") && std::stoull(name) == *number, name);
  }
}

template <class Message>
void CheckRoundTrip(const std::string& stored,
                    Result<Message> (*decode)(const std::string&, const Result<std::string>&),
                    Result<std::string> (*encode)(const Message&)) {
  Result<Message> message = decode(kPath, stored);
  if (!IsAccepted(message.status())) return;
  const Message again = decode(kPath, encode(*message)).value();
  message->set_format(kArchiveFormat);
  ETALON_CHECK(again.SerializeAsString() == message->SerializeAsString(), "an object changed");
}

// Space 2 has a TTL, and space 3 is dropped.
Manifest ManifestWith(const SegmentFile& file) {
  Manifest manifest{.bucket_count = kBucketCount};
  manifest.spaces.emplace_back().set_number(1);
  manifest.spaces.emplace_back().set_number(2);
  manifest.spaces.back().set_default_ttl_millis(1000);
  manifest.replay = std::make_shared<const ReplayPlan>(
      ReplayPlan{.segments = {file}, .dropped_spaces = {SpaceId(3)}});
  return manifest;
}

// Returns the records after the changes, or nothing if those are rejected.
std::optional<std::string> Replayed(const SegmentFile& file, const std::string& stored,
                                    const OverlayLimits& limits) {
  MemoryObjectStore::Objects objects = {{file.path, stored}};
  MemoryObjectStore store(objects);
  FakeRuntime runtime;
  const Manifest manifest = ManifestWith(file);
  const PlaceSet all = PlaceSet::All();
  const auto replay = Replay::Load(
      store, runtime, manifest, all, [] { return OkStatus(); }, limits);
  if (!IsAccepted(replay.status())) return std::nullopt;
  const auto base = [](const Replay::Sink& sink) {
    std::string payload;
    for (const char* key : {"a", "b"}) {
      bucket::AppendChunkRecord(
          {store::DataKey(RoutingValue(0), kBucketCount, SpaceId(1), key), "old"}, &payload);
    }
    return sink(std::move(payload));
  };
  std::string merged;
  const Status status = (*replay)->Merge(all, base, [&merged](const std::string& payload) {
    merged += payload;
    return OkStatus();
  });
  ETALON_CHECK(status.ok(), status.ToString());
  return merged;
}

void CheckSegment(const std::string& content, const std::string& stored) {
  SegmentFile file{kPath, {}};
  file.info.set_sha256(security::Sha256Hex(content));
  file.info.set_bytes(content.size());
  file.info.set_stored_bytes(stored.size());
  const std::optional<std::string> merged = Replayed(file, stored, {});
  if (!merged) return;
  ETALON_CHECK(
      Replayed(file, stored, {.memory_bytes = 1, .block_bytes = 64, .fan_in = 2}) == merged,
      "the result depends on the memory");
  const auto records = bucket::ParseChunkRecords(*merged);
  ETALON_CHECK(records.has_value(), "the result cannot be parsed");
  std::string_view previous;
  for (const bucket::ChunkRecord& record : *records) {
    ETALON_CHECK(previous < record.key, "the keys do not ascend");
    ETALON_CHECK(store::ParseDataKey(record.key, kBucketCount).ok(), "a key is invalid");
    previous = record.key;
  }
}

// The fuzzer cannot guess a checksum or a compressed frame, so this also adds them.
void CheckArchiveFiles(const std::string& bytes) {
  CheckNames(bytes);
  for (const std::string& stored : {bytes, Compress(security::Sha256Hex(bytes) + bytes).value()}) {
    CheckRoundTrip(stored, DecodeSeal, EncodeSeal);
    CheckRoundTrip(stored, DecodePoint, EncodePoint);
  }
  CheckSegment(bytes, bytes);
  CheckSegment(bytes, Compress(bytes).value());
}

}  // namespace
}  // namespace etalon::backup

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  etalon::backup::CheckArchiveFiles(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
