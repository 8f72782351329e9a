// What describes a backup, and its encoding (docs/reference/backup-format.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/format/gaps.h"
#include "backup/format/places.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/log.pb.h"
#include "etalon/v1/router.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

// Backup formats are independent of the shards' data format. Each object is written in the lowest
// one that can express it, so that older programs can use all that need no later feature.
inline constexpr std::uint32_t kFirstBackupFormat = 1;
inline constexpr std::uint32_t kMaxBackupFormat = 2;

// The limits of the uncompressed sizes.
inline constexpr std::uint64_t kMaxManifestBytes = 16u << 20;
inline constexpr std::uint64_t kMaxDataFileBytes = 7680u << 10;
inline constexpr std::uint64_t kMaxIndexBytes = 1u << 30;
inline constexpr std::uint64_t kMaxPackedIndexBytes = 8 * kMaxIndexBytes;

// A request ID that expires later than this after its backup comes from a wrong clock.
inline constexpr std::int64_t kLongestExpiryMillis = 1'200'000;

// A compressed file. The backup that uploaded it may be older than those that use it.
struct DataFile {
  std::string backup = {};
  std::string sha256 = {};  // Of the uncompressed content.
  std::uint64_t bytes = 0;  // Uncompressed.
  std::uint64_t stored_bytes = 0;
  std::uint64_t records = 0;
  std::int64_t checked_millis = 0;  // When a backup last uploaded it or read it back. 0 if unknown.
  PlaceRange places = {};           // From its first record to its last. Stored only if packed.

  bool operator==(const DataFile&) const = default;
};

// The bytes that records of a backup take in a store, which compresses less than a backup does.
struct SizeBounds {
  std::uint64_t least = 0;
  std::uint64_t most = 0;
};

// A bucket, or in a packed backup a run of buckets in key order, as it was at one applied index of
// one shard. If the run is a stripe of several shards, the shard, epoch and index are 0.
struct BucketCopy {
  BucketId bucket = {};
  ShardUid shard = {};
  Epoch epoch = {};
  LogIndex applied_index = {};
  std::vector<DataFile> files = {};  // In key order. An empty bucket has none.
  std::uint32_t count = 1;

  bool operator==(const BucketCopy&) const = default;
};

// The cuts of the change feed (cuts.h) that enclose a backup's reads. The backup and the changes
// after `changes_from` give the state at any cut that includes `consistent_from`.
struct BaseCuts {
  v1::WatchPosition changes_from;
  v1::WatchPosition consistent_from;
};

struct ReplayPlan;

// A backup exists exactly if its manifest does.
struct Manifest {
  std::string id = {};  // "20261228-084600-1a2b3c4d", which starts with the time in UTC.
  std::string label = {};
  CollectionId collection = {};
  std::uint64_t deployment = 0;
  std::string collection_name = {};
  std::int64_t started_millis = 0;  // Unix time.
  std::int64_t finished_millis = 0;
  // No write in the backup had a request ID with a later expiry. Zero before data format 6.
  std::uint64_t latest_expiry_micros = 0;
  v1::RequestFence fence = {};  // The exceptions, if the clocks have been ahead.

  std::uint32_t data_format = 0;  // The highest of any shard.
  std::uint32_t bucket_count = 0;
  std::uint32_t shards = 0;
  v1::ShardBy shard_by = {};
  std::vector<v1::Space> spaces = {};
  v1::FunctionSet functions = {};

  std::uint64_t records = 0;
  std::uint64_t bytes = 0;           // Uncompressed.
  std::uint64_t stored_bytes = 0;    // Of all data files that it uses.
  std::uint64_t uploaded_bytes = 0;  // Of the files that it added, including the index.
  DataFile index = {};               // Its records are the BucketCopy entries.
  Gaps gaps = {};
  bool packed = false;  // Files are cut by content, and may hold several buckets.
  std::optional<DataFile> index_copy = {};
  std::string request = {};           // See CreateOptions.
  std::int64_t verified_millis = 0;   // Not 0 if every file was read back before it was published.
  std::uint64_t damaged_files = 0;    // The files of earlier backups that it found damaged.
  std::optional<BaseCuts> cuts = {};  // Present if the backup is a base for the archive of changes.

  // These are not stored. They describe the call that has returned the manifest.
  std::optional<std::int64_t> clock_skew_millis = {};  // Of CreateBackup, as in StorageClock.
  std::uint64_t expired_records = 0;  // Those that had expired when a restore loaded them.
  bool already_restored = false;      // RestoreBackup has loaded nothing, because it was done.
  // Of FindState: the changes that a reader applies to the records. The spaces, the functions and
  // the bounds of request IDs are then those after the changes.
  std::shared_ptr<const ReplayPlan> replay = {};

  std::vector<DataFile> IndexFiles() const {
    return index_copy ? std::vector{index, *index_copy} : std::vector{index};
  }
};

// Announces a backup or a deletion in progress (claims.h).
struct Claim {
  std::int64_t deadline_millis = 0;    // Unix time.
  std::set<std::string> backups = {};  // The data directories that a backup uses.
  bool deleting = false;
  // Those of `backups` whose files another backup may take over for as long as this claim exists.
  std::set<std::string> reusable = {};
  std::set<std::string> removes = {};  // The backups that a deletion may remove.
};

std::string NewBackupId(std::int64_t unix_millis, std::uint64_t random);
// IDs become paths, so nothing else is accepted from a user or a file.
bool IsBackupId(std::string_view text);
bool IsSha256(std::string_view text);
// Labels have 1 to 63 characters from a-z, 0-9, "." and "-".
bool IsLabel(std::string_view text);

bool HasTtlSpaces(const Manifest& manifest);
std::uint32_t FormatOf(const Manifest& manifest);

// The decoders fail with DATA_LOSS, or with FAILED_PRECONDITION/NEWER_FORMAT.
std::string EncodeManifest(const Manifest& manifest);
Result<Manifest> DecodeManifest(std::string_view text);
// One line of an index, without the newline.
std::string EncodeBucket(const BucketCopy& copy);
Result<BucketCopy> DecodeBucket(std::string_view text);
std::string EncodeFile(const DataFile& file);
Result<DataFile> DecodeFile(std::string_view text);

// As written in spec.shardBy.
std::string SpecName(v1::KeyType type);
std::string SpecName(v1::HashFunction hash);

std::string EncodeClaim(const Claim& claim);
Result<Claim> DecodeClaim(std::string_view text);

}  // namespace etalon::backup
