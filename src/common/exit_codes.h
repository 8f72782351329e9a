// How etalon-storage and etalon-router end when they do not want to: whoever supervises them
// decides by it.
#pragma once

namespace etalon {

inline constexpr int kExitUsage = 2;  // flags, an address that cannot be had
inline constexpr int kExitRefused =
    3;  // the data directory is not this process's, is in use or newer; nothing was wiped
inline constexpr int kExitFailed = 4;    // it cannot go on
inline constexpr int kExitDiskLost = 5;  // what is on the disk is damaged; nothing was wiped

}  // namespace etalon
