// Orders backups although the machines that made some of them had wrong clocks
// (docs/internals/backup.md#clocks).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "backup/repository/catalog.h"

namespace etalon::backup {

// Clocks that differ by no more than this count as equal.
inline constexpr std::chrono::milliseconds kClockTolerance = std::chrono::minutes(5);

// Takes backups in the order of their IDs. It moves each one whose date is implausible at this time
// to where the age of its data puts it, and sets its `redated_millis`.
void CorrectOrder(std::int64_t unix_millis, std::vector<ListedBackup>* backups);

// A warning that names the backups that CorrectOrder has redated. Empty if there are none.
std::string DescribeWrongDates(const std::vector<ListedBackup>& backups);

// Such as "20261228-084600-1a2b3c4d from 2026-12-28 08:46:00 UTC". The manifest must be readable.
std::string NameWithDate(const ListedBackup& backup);

}  // namespace etalon::backup
