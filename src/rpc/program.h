// What the programs that serve gRPC have in common: signals, and the topology they are started
// with.
#pragma once

#include <functional>
#include <string>
#include <thread>

#include "common/exit_codes.h"
#include "common/logger.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "env/executor.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::rpc {

using etalon::kExitDiskLost;
using etalon::kExitFailed;
using etalon::kExitRefused;
using etalon::kExitUsage;

// SIGTERM and SIGINT, taken by a thread of its own: the first calls `stop` there, where it may
// wait; the second ends the process at once. To be made before any other thread, since it blocks
// these signals for all of them.
class Signals {
 public:
  Signals();
  // Once.
  void Watch(std::function<void()> stop);
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

 private:
  std::thread thread_;
};

// Runs `start` on the core and waits until it has called `done`; false when `limit` passed first.
// Not on the core.
bool Await(Executor& core, UniqueFunction<void(UniqueFunction<void()> done)> start, Duration limit);

// What a program does when its loop has ended. A crash is the normal stop: nothing is left to
// write, and calls and streams that may still be there have nobody who would see them to their
// ends.
[[noreturn]] void EndProcess(int code);

// A file with the JSON of a v1::Topology; unknown fields are an error. Empty path: an empty
// topology.
Result<v1::Topology> ReadTopologyFile(const std::string& path);

// "info" and so on; INVALID_ARGUMENT with the names there are.
Result<LogLevel> ParseLogLevel(const std::string& name);

}  // namespace etalon::rpc
