// Applies archived changes to the records of their base (docs/internals/archive.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/format/manifest.h"
#include "backup/format/places.h"
#include "backup/object_store.h"
#include "backup/replay/overlay.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// The changes of `manifest.replay` in some places. Threads: one at a time.
class Replay {
 public:
  // Receives or produces serialized ChunkPayloads, whose keys ascend within and across the calls.
  using Sink = std::function<Status(std::string payload)>;
  using Source = std::function<Status(const Sink& sink)>;

  // Reads and checks all segments, and reports that progress. `manifest` must outlive the result.
  // This and all later calls invoke `keep_alive` often, and fail if it does.
  //   DATA_LOSS            a segment is missing or damaged
  //   FAILED_PRECONDITION  a change is in an unknown space
  static Result<std::unique_ptr<Replay>> Load(ObjectStore& store, Runtime& runtime,
                                              const Manifest& manifest, const PlaceSet& places,
                                              const std::function<Status()>& keep_alive,
                                              const OverlayLimits& limits = {});

  // Whether it has the changes in `places`, which the other calls require.
  bool Covers(const PlaceSet& places) const;
  // An upper bound on the bytes that the changes add.
  Result<std::uint64_t> AddedBytes(const PlaceSet& places);
  // `base` produces the base's records in `places`, and `sink` receives those after the changes,
  // including the expired ones. No payload is empty, and only a single record exceeds 1 MiB.
  Status Merge(const PlaceSet& places, const Source& base, const Sink& sink);

 private:
  Replay(const Manifest& manifest, PlaceSet places, std::function<Status()> keep_alive,
         const OverlayLimits& limits)
      : manifest_(manifest), places_(std::move(places)), overlay_(std::move(keep_alive), limits) {}

  const Manifest& manifest_;
  const PlaceSet places_;
  Overlay overlay_;
  // The bytes that are put into the buckets of level 0 before each one. Empty until it is needed.
  std::vector<std::uint64_t> bytes_before_;
};

}  // namespace etalon::backup
