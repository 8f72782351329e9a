#include "bench/load/fill_cache.h"

#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <system_error>

#include "bench/load/usage.h"
#include "common/crc32c.h"
#include "env/posix/errno_status.h"
#include "operator/platform/local/files.h"

namespace etalon::bench {
namespace {

Status CreateEntry(const std::string& entry, const std::string& bin_dir, SystemSpec spec,
                   const ReshardOptions& options) {
  // The entry must not depend on which scenario creates it.
  spec.pace.clear();
  spec.transfer_bytes_per_second = 0;
  ETALON_ASSIGN_OR_RETURN(const auto collection, Collection::Start(bin_dir, spec));
  ETALON_RETURN_IF_ERROR(FillBuckets(*collection, options));
  AwaitIdleStorages(collection->Processes(), std::chrono::seconds(1));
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
