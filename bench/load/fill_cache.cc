#include "bench/load/fill_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>

#include "bench/load/usage.h"
#include "common/crc32c.h"
#include "env/posix/errno_status.h"
#include "operator/platform/local/files.h"
#include "rpc/client/storage_client.h"

namespace etalon::bench {
namespace {

std::set<std::string> TablesOf(const Collection& collection, const std::string& storage) {
  std::set<std::string> tables;
  std::error_code error;
  std::filesystem::recursive_directory_iterator file(collection.dir() + "/storage/" + storage,
                                                     error);
  for (; !error && file != end(file); file.increment(error)) {
    if (file->path().extension() == ".sst") tables.insert(file->path());
  }
  return tables;
}

// A fill leaves up to 11 tables in level 0. Periodic checkpoints would start their compaction at an
// arbitrary time before, during or after the move, so this adds checkpoints until it has run.
Status CompactLevel0(const Collection& collection, const Workload& records) {
  constexpr int kCompactionTrigger = 12;
  ETALON_ASSIGN_OR_RETURN(const Endpoints all, collection.endpoints());
  Endpoints left = all;
  std::map<std::string, std::set<std::string>> tables;
  for (const auto& storage : left.storages)
    tables[storage.name] = TablesOf(collection, storage.name);
  DriverOptions puts;
  puts.bypass_client = true;
  ETALON_RETURN_IF_ERROR(collection.Aim(&puts));
  puts.request_ids = false;
  puts.warm_up = {};
  puts.count = 100;
  const auto add_checkpoint = [&](const Endpoints& endpoints) -> Status {
    Drive(records, puts, [] {});
    for (const auto& storage : endpoints.storages) {
      ETALON_RETURN_IF_ERROR(
          rpc::StorageClient(storage.address).Checkpoint(std::chrono::minutes(1)));
    }
    AwaitIdleStorages(collection.Processes(), std::chrono::seconds(1));
    return OkStatus();
  };
  for (int i = 0; i < kCompactionTrigger && !left.storages.empty(); ++i) {
    ETALON_RETURN_IF_ERROR(add_checkpoint(left));
    std::erase_if(left.storages, [&](const auto& storage) {
      return !std::ranges::includes(TablesOf(collection, storage.name), tables[storage.name]);
    });
  }
  // Versions before 0.4.0 often repeat that compaction at their next checkpoint.
  return add_checkpoint(all);
}

Status CreateEntry(const std::string& entry, const std::string& bin_dir, SystemSpec spec,
                   const ReshardOptions& options) {
  // The entry must not depend on which scenario creates it.
  spec.pace.clear();
  spec.launcher.clear();
  spec.transfer_bytes_per_second = 0;
  ETALON_ASSIGN_OR_RETURN(const auto collection, Collection::Start(bin_dir, spec));
  ETALON_RETURN_IF_ERROR(FillBuckets(*collection, options));
  AwaitIdleStorages(collection->Processes(), std::chrono::seconds(1));
  // A smaller collection compacts too quickly to matter.
  if (!spec.secure && spec.buckets * options.bucket_bytes >= (256U << 20U)) {
    ETALON_RETURN_IF_ERROR(CompactLevel0(*collection, Records(spec, options)));
  }
  // An interrupted run must not leave an entry that looks complete.
  const std::string partial = entry + ".partial";
  std::error_code error;
  std::filesystem::remove_all(partial, error);
  ETALON_RETURN_IF_ERROR(collection->StopAndSave(partial));
  std::filesystem::rename(partial, entry, error);
  return error ? ErrnoStatus(error.value(), "cannot create " + entry) : OkStatus();
}

}  // namespace

std::string FillCacheKey(const std::string& bin_dir, const SystemSpec& spec,
                         const ReshardOptions& options) {
  const std::string programs = (std::filesystem::absolute(bin_dir) / "").lexically_normal();
  return fmt::format("{:08x}-{}x{}-{}routers-{}buckets-{}x{}x{}B-{}{}", Crc32c(programs),
                     spec.shards, spec.replicas, spec.routers, spec.buckets,
                     Records(spec, options).keys(), options.records_per_key, options.record_bytes,
                     options.random_order ? "random" : "sorted", spec.secure ? "-secure" : "");
}

Result<std::unique_ptr<Collection>> StartFromFillCache(const std::string& cache_dir,
                                                       const std::string& bin_dir,
                                                       const SystemSpec& spec,
                                                       const ReshardOptions& options) {
  ETALON_RETURN_IF_ERROR(controller::MakeDirs(cache_dir));
  const std::string entry = cache_dir + "/" + FillCacheKey(bin_dir, spec, options);
  std::error_code ignored;
  if (!std::filesystem::exists(entry, ignored)) {
    fmt::print(stderr, "etalon-bench: filling {}\n", entry);
    ETALON_RETURN_IF_ERROR(CreateEntry(entry, bin_dir, spec, options));
  }
  auto collection = Collection::Start(bin_dir, spec, entry);
  if (!collection.ok()) return collection.status().Annotate("a copy of " + entry);
  return collection;
}

}  // namespace etalon::bench
