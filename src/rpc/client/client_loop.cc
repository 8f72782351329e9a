#include "rpc/client/client_loop.h"

#include <thread>

#include "env/posix/clock.h"
#include "env/posix/loop_executor.h"

namespace etalon::rpc {
namespace {

struct Running {
  Running() {
    std::thread([this] { executor.Run(); }).detach();
  }
  PosixClock clock;
  Completions completions;
  LoopExecutor executor{clock, &completions};
};

}  // namespace

Loop ClientLoop() {
  // Never let go of: streams may be ending while the program does.
  static Running& running = *new Running();
  return {running.executor, running.completions};
}

}  // namespace etalon::rpc
