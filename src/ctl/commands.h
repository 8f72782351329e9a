// The commands of etalonctl. Each prints what it has to say, as a line or a table for people or as
// one JSON value for programs, and returns how it went. Buckets are named as in bucket.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ctl/files/record_reader.h"
#include "ctl/output.h"
#include "ctl/record_options.h"
#include "ctl/target.h"

namespace etalon::ctl {

// ---- observe.cc ----
// The lines about the conditions, waits and manifest errors in Target::OperatorStatus.
std::string OperatorStatusText(const nlohmann::json& status);
Status ShowStatus(Target& target, Format format, bool verify);
Status ShowShards(Target& target, Format format);
Status ShowBuckets(Target& target, Format format, const std::string& shard,
                   const std::string& status, std::uint32_t limit);
Status ShowBucket(Target& target, Format format, const std::string& bucket);
Status ShowSpaces(Target& target, Format format);
Status ShowRebalancer(Target& target, Format format);
Status ShowRoute(Target& target, Format format, const v1::Target& key);

// ---- top.cc ----
// Lists the `limit` largest and the `limit` busiest buckets of the collection.
Status ShowTop(Target& target, Format format, std::uint32_t limit);

// ---- watch.cc ----
// Shows the progress of resharding after each `interval`. Returns only on a permanent failure; an
// interrupt ends the process.
Status WatchStatus(Target& target, Format format, Duration interval);

// ---- report.cc ----
Status MakeReport(Target& target);  // always JSON

// ---- plan.cc ----
Status ShowPlan(Target& target, Format format, std::uint32_t shard_num);

// ---- change.cc ----
// Rewrites shardNum in the manifest that the operator follows; the operator does the rest.
Status Scale(Target& target, Format format, std::uint32_t shard_num);
Status PinBucket(Target& target, Format format, const std::string& bucket, bool unpin);
Status MoveBucket(Target& target, Format format, const std::string& bucket, const std::string& to);
Status SplitShard(Target& target, Format format, const std::string& source, const std::string& to,
                  const std::string& task);
Status Switchover(Target& target, Format format, const std::string& shard, const std::string& to);

// ---- release.cc ----
// A bucket of `shard` that is QUARANTINED, or of a transfer that LOST_BUCKETS or HELD_TRANSFER
// names: served from there, or deleted there. The bucket "all" means all such buckets.
// `confirmed` allows a decision that may lose data; see repair::Release.
Status ReleaseBucket(Target& target, Format format, const std::string& bucket,
                     const std::string& shard, bool serve, bool confirmed);

// ---- data.cc ----
Status Get(Target& target, Format format, const v1::Target& key, const std::string& space,
           const std::string& record, v1::Mode mode, GetOptions options);
// The bytes of a file ("-": standard input), unchanged.
Result<std::string> ReadValue(const std::string& file);
Status Put(Target& target, Format format, const v1::Target& key, const std::string& function,
           const std::string& space, const std::string& record, const std::string& value,
           const WriteOptions& options);
Status Delete(Target& target, Format format, const v1::Target& key, const std::string& space,
              const std::string& record, const WriteOptions& options);
// These two use only the expiry of `options`. Touch fails with NOT_FOUND if there is no such
// record.
Status Increment(Target& target, Format format, const v1::Target& key, const std::string& space,
                 const std::string& record, std::int64_t by, const WriteOptions& options);
Status Touch(Target& target, Format format, const v1::Target& key, const std::string& space,
             const std::string& record, const WriteOptions& options);
// `args` is the JSON form of the function's argument message; the answer is that of its result.
// A stored function takes and returns any JSON.
Status Call(Target& target, const v1::Target& key, const std::string& function,
            const std::string& args, v1::Mode mode);

// The key as the collection's shardBy wants it: an Int64 collection takes a number. "bucket:N"
// names a bucket of the highest level.
Result<v1::Target> ParseKey(Target& target, const std::string& text);

// ---- scan.cc ----
Status Scan(Target& target, Format format, const v1::Target& key, const std::string& space,
            const ScanOptions& options);

// ---- delete_range.cc ----
Status DeleteRange(Target& target, Format format, const v1::Target& key, const std::string& space,
                   const DeleteRangeOptions& options);
// Deletes the sharding key's records in all spaces. `keyless` is as in DeleteRangeOptions.
// With `purge_wait`, a Purge of the key follows.
Status Erase(Target& target, Format format, const v1::Target& key, bool keyless,
             std::optional<Duration> purge_wait);

// ---- purge.cc ----
// Returns once no replica's files hold what was deleted or overwritten before, of one sharding key
// or of all. UNAVAILABLE, with the replicas that are left, after `wait` without progress.
Status Purge(Target& target, Format format, const std::optional<v1::Target>& key, Duration wait);

// ---- truncate.cc ----
// Deletes every record that the space has at the start. It is not atomic, but safe to repeat.
Status Truncate(Target& target, Format format, const std::string& space, bool confirmed);

// ---- functions.cc ----
Status CallStored(Target& target, const v1::Target& key, const std::string& function,
                  const std::string& args, v1::Mode mode);
struct MapCallOptions {
  std::string function;
  std::string args;
  std::vector<std::uint32_t> buckets;  // Empty means all.
  bool write = false;
};
// Prints the result of every bucket. Fails if the function failed on any of them.
Status MapCall(Target& target, Format format, const MapCallOptions& options);
Status ShowFunctions(Target& target, Format format);
// Has a storage load the modules in `directory`, without putting them in force.
Status CheckFunctions(Target& target, Format format, const std::string& directory);

// ---- import.cc ----
struct ImportOptions {
  std::string file;      // "-": standard input
  std::string encoding;  // empty: detected
  ReadOptions read;
  bool skip_existing = false;
  std::optional<api::v1::Expiry> ttl;  // For the records whose expiry the file does not give.
};
Status Import(Target& target, Format format, const ImportOptions& options);
// A dry run. With a null `target`, it checks only what does not depend on the collection.
Status CheckImport(Target* target, Format format, const ImportOptions& options);

}  // namespace etalon::ctl
