#include "process.h"

#include <grpc/grpc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

#include <atomic>
#include <new>
#include <random>

namespace etalon::client::internal {
namespace {

using Generation = std::atomic<std::uint64_t>;

// The generation in which a client started gRPC, or 0 if gRPC is not running.
Generation grpc_owner = 0;
// The same as of the fork that this thread is making.
thread_local std::uint64_t grpc_owner_at_fork = 0;

// A variable that the kernel sets to 0 in every child, or null if it cannot do that.
Generation* NewWipedVariable() {
#ifdef MADV_WIPEONFORK
  void* page =
      mmap(nullptr, sizeof(Generation), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return nullptr;
  if (madvise(page, sizeof(Generation), MADV_WIPEONFORK) == 0) return new (page) Generation(0);
  munmap(page, sizeof(Generation));
#endif
  return nullptr;
}

Generation* WipedVariable() {
  static Generation* const kVariable = NewWipedVariable();
  return kVariable;
}

std::uint64_t RandomFromKernel() {
  std::uint64_t number = 0;
  if (getentropy(&number, sizeof number) == 0 && number != 0) return number;
  std::random_device device("/dev/urandom");
  return std::uniform_int_distribution<std::uint64_t>(1)(device);
}

// The child cannot ask gRPC, because a thread that it lacks may hold gRPC's lock.
void BeforeFork() {
  const bool stopped = grpc_owner == ProcessGeneration() && grpc_is_initialized() == 0;
  grpc_owner_at_fork = stopped ? 0 : grpc_owner.load();
}

void AfterForkInChild() {
  grpc_owner = grpc_owner_at_fork;
  // Some emulators accept MADV_WIPEONFORK and ignore it.
  if (Generation* current = WipedVariable()) *current = 0;
}

}  // namespace

std::uint64_t ProcessGeneration() {
  static Generation last = 0;
  Generation* current = WipedVariable();
  if (current == nullptr) return getpid();
  if (std::uint64_t wiped = 0; *current == wiped) current->compare_exchange_strong(wiped, ++last);
  return *current;
}

bool ClaimGrpc() {
  [[maybe_unused]] static const int kRegistered =
      pthread_atfork(BeforeFork, nullptr, AfterForkInChild);
  std::uint64_t owner = 0;
  return grpc_owner.compare_exchange_strong(owner, ProcessGeneration()) ||
         owner == ProcessGeneration();
}

std::uint64_t UniqueClientNumber(std::uint64_t wall_millis) {
  if (WipedVariable() == nullptr) return RandomFromKernel();
  struct Drawn {
    std::uint64_t generation, wall_millis, number;
  };
  thread_local Drawn drawn = {};
  const std::uint64_t generation = ProcessGeneration();
  if (drawn.generation != generation || drawn.wall_millis != wall_millis)
    drawn = {generation, wall_millis, RandomFromKernel()};
  return drawn.number;
}

}  // namespace etalon::client::internal
