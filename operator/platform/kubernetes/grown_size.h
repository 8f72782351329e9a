// The records of RecordVolumeSize, and the size that follows from them. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "operator/plan/actions.h"
#include "operator/plan/observed.h"
#include "operator/platform/kubernetes/records.h"
#include "operator/resources/resources.h"

namespace etalon::controller {

inline constexpr const char* kSizeRecord = "size";

// `wall` is the time since 1970.
std::string SizeRecordText(const RecordVolumeSize& step, std::chrono::microseconds wall);
// Of the newest record. Its fields are 0 where it cannot be read.
GrowthStep LastGrowth(const std::string& collection, const RecordReader::ConfigMaps& records,
                      std::chrono::microseconds wall);

// A quantity such as "15Gi".
std::string SizeText(std::uint64_t bytes);
// The size that replaces the spec's, or an empty string. The spec limits it, so that a user can
// take back a size that the driver cannot provide.
std::string GrownSize(const Json& spec, std::uint64_t recorded_bytes);

}  // namespace etalon::controller
