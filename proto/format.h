// Data formats: what replicas store, log and send to each other. A shard has one format in force,
// which only an entry of its log raises. Programs choose their behaviour by that format, never by
// their own version.
#pragma once

#include <algorithm>
#include <cstdint>

namespace etalon {

// A record is identified by routing value, space and key.
inline constexpr std::uint32_t kFirstFormat = 1;
// The sharding key is part of a record's identity.
inline constexpr std::uint32_t kShardingKeyFormat = 2;
// Transfers survive a change of the source's leader, and the log can hold checksum markers.
inline constexpr std::uint32_t kResumableFormat = 3;
// The log can hold the effects of stored functions, and request IDs keep their results.
inline constexpr std::uint32_t kFunctionsFormat = 4;
// A new shard can be loaded from a backup.
inline constexpr std::uint32_t kRestoreFormat = 5;
// A shard has a collection time, and rejects a write whose request ID has expired by it.
inline constexpr std::uint32_t kCollectionTimeFormat = 6;
// A shard records what it takes to notice that its disks have gone back in time.
inline constexpr std::uint32_t kRollbackFormat = 6;
// The chunks of a transfer can name table files.
inline constexpr std::uint32_t kTableChunkFormat = 6;
// A restore can leave out damaged files, and backups are packed by default.
inline constexpr std::uint32_t kPackedBackupFormat = 6;
// The buckets of a lost shard can be loaded from a backup.
inline constexpr std::uint32_t kRefillFormat = 6;
// Spaces can have a TTL, and the log can hold calls of mutate and range deletes.
inline constexpr std::uint32_t kMutateFormat = 6;
// The collection time can be set back.
inline constexpr std::uint32_t kTimeCorrectionFormat = 7;
// Spaces can be closed and dropped.
inline constexpr std::uint32_t kSpaceStateFormat = 7;
// A shard can keep a journal of its changes.
inline constexpr std::uint32_t kJournalFormat = 7;
// A mutate can increment counters and touch records.
inline constexpr std::uint32_t kIncrementFormat = 7;

// The highest format that this program supports.
inline constexpr std::uint32_t kMaxFormat = kTimeCorrectionFormat;

// The format that a message field states. Programs of the first format leave these fields unset.
constexpr std::uint32_t StatedFormat(std::uint32_t field) { return std::max(field, kFirstFormat); }

}  // namespace etalon
