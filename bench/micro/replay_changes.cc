// Measures the CPU time and the peak memory of a replay of archived changes, up to the merged
// records. The segments are written to DIRECTORY first, and removed afterwards.
//
//   replay_changes DIRECTORY CHANGES [KIND [VALUE_BYTES]]
//
// KIND is `spread` for puts of random sharding keys, `one-key` for puts of random keys of one
// sharding key, or `ranges`, where every second one of those is a range delete.

#include <fmt/format.h>
#include <sys/resource.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/format/replay_plan.h"
#include "backup/replay/replay.h"
#include "backup/stores/directory_store.h"
#include "backup/testing/fake_runtime.h"
#include "common/random.h"

namespace etalon::backup {
namespace {

struct Workload {
  std::uint64_t changes = 0;
  std::string kind;
  std::uint64_t value_bytes = 0;
};

// Each change has an entry of its own, which is the most expensive case.
std::string NextEntry(const Workload& workload, Random& random) {
  v1::JournalEntry entry;
  v1::JournalEvent& event = *entry.add_events();
  const std::uint64_t owner = workload.kind == "spread" ? random.Next() >> 32U : 1;
  event.add_owners()->set_routing_value(owner);
  event.mutable_owners(0)->set_sharding_key(ToHex(owner));
  v1::JournalChange& change = *event.add_changes();
  change.set_space(1);
  change.set_key(ToHex(random.Next()));
  if (workload.kind == "ranges" && random.Chance(1, 2)) {
    change.set_kind(v1::JournalChange::DELETE_RANGE);
    change.set_value(change.key() + "z");
  } else {
    std::string& value = *change.mutable_value();
    while (value.size() < workload.value_bytes) value += ToHex(random.Next());
    value.resize(workload.value_bytes);
  }
  return entry.SerializeAsString();
}

Result<ReplayPlan> WriteSegments(ObjectStore& store, const Workload& workload) {
  constexpr std::uint64_t kSegmentBytes = 8U << 20U;
  ReplayPlan plan;
  Random random(1);
  for (std::uint64_t written = 0; written < workload.changes;) {
    v1::Segment segment;
    auto& entries = *segment.add_runs()->mutable_entries();
    for (std::uint64_t bytes = 0; bytes < kSegmentBytes && written < workload.changes; ++written) {
      entries.Add(NextEntry(workload, random));
      bytes += entries.rbegin()->size();
    }
    SegmentFile& file = plan.segments.emplace_back();
    file.path = "segments/" + std::to_string(written);
    ETALON_ASSIGN_OR_RETURN(const std::string stored, EncodeSegment(segment, &file.info));
    ETALON_RETURN_IF_ERROR(store.Put(file.path, stored));
  }
  return plan;
}

Status MeasureReplay(const std::string& directory, const Workload& workload) {
  ETALON_ASSIGN_OR_RETURN(const auto store, OpenDirectoryStore(directory, /*create=*/true));
  ETALON_ASSIGN_OR_RETURN(const auto existing, store->List(""));
  if (!existing.empty()) return InvalidArgument(directory + " is not empty");
  ETALON_ASSIGN_OR_RETURN(ReplayPlan plan, WriteSegments(*store, workload));
  Manifest manifest{.bucket_count = 3000, .replay = std::make_shared<ReplayPlan>(std::move(plan))};
  manifest.spaces.emplace_back().set_number(1);

  FakeRuntime runtime;
  const std::clock_t start = std::clock();
  ETALON_ASSIGN_OR_RETURN(const auto replay,
                          Replay::Load(*store, runtime, manifest, PlaceSet::All(), OkStatus));
  std::uint64_t bytes = 0;
  ETALON_RETURN_IF_ERROR(replay->Merge(
      PlaceSet::All(), [](const Replay::Sink& /*sink*/) { return OkStatus(); },
      [&bytes](const std::string& payload) {
        bytes += payload.size();
        return OkStatus();
      }));
  const double seconds = static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  fmt::print("{} changes, {} MB of records: {:.2f} s, {:.0f} changes/s, {} MiB\n", workload.changes,
             bytes / 1'000'000, seconds, static_cast<double>(workload.changes) / seconds,
             usage.ru_maxrss / 1024);
  std::vector<std::string> paths;
  for (const SegmentFile& file : manifest.replay->segments) paths.push_back(file.path);
  return store->Delete(paths);
}

}  // namespace
}  // namespace etalon::backup

int main(int argc, char** argv) {
  const etalon::backup::Workload workload{
      .changes = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 0,
      .kind = argc > 3 ? argv[3] : "spread",
      .value_bytes = argc > 4 ? std::strtoull(argv[4], nullptr, 10) : 100};
  const bool known =
      workload.kind == "spread" || workload.kind == "one-key" || workload.kind == "ranges";
  const etalon::Status status =
      workload.changes == 0 || !known
          ? etalon::InvalidArgument(
                "usage: replay_changes DIRECTORY CHANGES [spread|one-key|ranges [VALUE_BYTES]]")
          : etalon::backup::MeasureReplay(argv[1], workload);
  if (!status.ok()) fmt::print(stderr, "replay_changes: {}\n", status.message());
  return status.ok() ? 0 : 1;
}
