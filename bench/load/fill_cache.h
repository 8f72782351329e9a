// Saves filled collections, because filling one takes much longer than resharding it.
#pragma once

#include <memory>
#include <string>

#include "bench/load/collection.h"
#include "bench/load/reshard.h"
#include "common/status.h"

namespace etalon::bench {

// The name of a cache entry. It depends on the layout of the collection, its records and the path
// of its programs, but not on the pace, the load or the contents of the programs.
std::string FillCacheKey(const std::string& bin_dir, const SystemSpec& spec,
                         const ReshardOptions& options);

// Starts a copy of the matching collection in `cache_dir`, which is first filled and saved if it is
// missing. Saved collections hold no request IDs, because Fill sends none.
Result<std::unique_ptr<Collection>> StartFromFillCache(const std::string& cache_dir,
                                                       const std::string& bin_dir,
                                                       const SystemSpec& spec,
                                                       const ReshardOptions& options);

}  // namespace etalon::bench
