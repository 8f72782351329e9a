// The objects of an archive of changes, and their paths (docs/reference/backup-format.md).
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/archive.pb.h"

namespace etalon::backup {

// Of seals and points.
inline constexpr std::uint32_t kArchiveFormat = 1;
// The limit of a seal's, a point's or a segment's uncompressed size.
inline constexpr std::uint64_t kMaxArchiveFileBytes = std::uint64_t{96} << 20U;

// Seals form a chain, which their names show. Overlapping archivers may use one number twice.
struct SealName {
  std::uint64_t number = 0;    // It rises along the chain.
  std::uint64_t id = 0;        // Random.
  std::uint64_t previous = 0;  // The ID of the seal that it continues, or 0.

  auto operator<=>(const SealName&) const =
      default;  // NOLINT(modernize-use-nullptr): a false alarm.
};

// Nothing if the object is not named like a seal.
std::optional<SealName> ParseSealName(std::string_view name);
// The number of the seal for which a segment was written, or nothing likewise.
std::optional<std::uint64_t> ParseSegmentName(std::string_view name);

// Seals and segments are in subdirectories of 1,000 numbers, so that the newest are listed quickly.
class ArchiveLayout {
 public:
  ArchiveLayout(CollectionId collection, std::uint64_t deployment);

  // The parent of the archives of all deployments.
  static std::string RootOf(CollectionId collection);

  std::string Seals() const { return root_ + "/seals"; }
  std::string Segments() const { return root_ + "/segments"; }
  std::string Points() const { return root_ + "/points"; }
  // The mark of a damaged segment is an empty object in here, with the segment's name.
  std::string DamageMarks() const { return root_ + "/damaged"; }
  std::string PathOf(const SealName& seal) const;
  // `position` counts the seal's segments from 0.
  std::string SegmentOf(const SealName& seal, int position) const;
  std::string PointOf(const std::string& name) const { return Points() + "/" + name + ".point"; }

 private:
  std::string root_;
};

// The decoders take the result of a download, and pass on a failure of the store. A missing,
// truncated or altered object is DATA_LOSS with its path, and one of a newer format is
// FAILED_PRECONDITION/NEWER_FORMAT.
Result<std::string> EncodeSeal(const v1::Seal& seal);
Result<v1::Seal> DecodeSeal(const std::string& path, const Result<std::string>& stored);
Result<std::string> EncodePoint(const v1::RestorePoint& point);
Result<v1::RestorePoint> DecodePoint(const std::string& path, const Result<std::string>& stored);

struct SegmentFile {
  std::string path;
  v1::SegmentInfo info;
};

// Receives an entry of a shard's journal, which it may modify.
using EntryVisitor = std::function<Status(ShardUid shard, v1::JournalEntry& entry)>;

// Returns what to store, and describes it in `info`.
Result<std::string> EncodeSegment(const v1::Segment& segment, v1::SegmentInfo* info);
// Visits the entries in order, once the checksum has matched.
Status DecodeSegment(const SegmentFile& file, const Result<std::string>& stored,
                     const EntryVisitor& visit);
std::unique_ptr<Downloads> DownloadSegments(ObjectStore& store,
                                            const std::vector<SegmentFile>& files);
// Downloads and decodes the segments in order, until one of them or a callback fails. `on_read` is
// called after each segment.
Status ReadSegments(ObjectStore& store, Runtime& runtime, const std::vector<SegmentFile>& files,
                    const EntryVisitor& visit,
                    const std::function<Status(const SegmentFile&)>& on_read = {});

}  // namespace etalon::backup
