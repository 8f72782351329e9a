#include "env/posix/thread_priority.h"

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

namespace etalon {

void BecomeBatchThread(int niceness) {
  // This is the kernel's sched_attr, whose header conflicts with that of glibc.
  struct {
    std::uint32_t size = 48, policy = SCHED_BATCH;
    std::uint64_t flags = 0;
    std::int32_t nice = 0, priority = 0;
    // From Linux 6.12 on, a thread that wakes up preempts those with longer time slices. If it has
    // used up its own share, it may have to wait for a whole slice, so this one is not longer.
    std::uint64_t slice_nanoseconds = 10'000'000, deadline = 0, period = 0;
  } attributes{.nice = ::nice(niceness)};  // On Linux, nice() changes only the calling thread.
  (void)::syscall(SYS_sched_setattr, 0, &attributes, 0);
}

}  // namespace etalon
