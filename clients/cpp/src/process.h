// Detects that the process is a copy of another. All functions are thread-safe.
#pragma once

#include <cstdint>

namespace etalon::client::internal {

// Never 0. It differs between a process and its ancestors, also after a fork that ran no handlers
// or kept the process ID. On a kernel without MADV_WIPEONFORK it is the process ID.
std::uint64_t ProcessGeneration();

// Records that this process is about to use gRPC. Returns false if it has inherited a running gRPC
// from a client of its parent, without the threads and with descriptors that both now share.
bool ClaimGrpc();

// A random number other than 0 that no copy of this process gets. Calls of one thread within one
// millisecond of the wall clock share it, because a system call for each write is too expensive.
std::uint64_t UniqueClientNumber(std::uint64_t wall_millis);

}  // namespace etalon::client::internal
