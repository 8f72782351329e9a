// Measures the heap and the CPU time of an operator that shares one thread with a simulated
// cluster. A program that links this has its operator new replaced, and must not start threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "common/time.h"
#include "env/executor.h"
#include "kube/http/transport.h"

namespace etalon::sim {

enum class Account : std::uint8_t { kCluster, kOperator };

// Charges allocations and CPU time to `account` while it exists. Freeing a block credits the
// account that allocated it.
class ChargeTo {
 public:
  explicit ChargeTo(Account account);
  ~ChargeTo();
  ChargeTo(const ChargeTo&) = delete;
  ChargeTo& operator=(const ChargeTo&) = delete;

 private:
  const Account outer_;
};

struct OperatorUsage {
  std::size_t heap = 0;  // in bytes, as tcmalloc rounds them
  std::size_t peak_heap = 0;
  Duration cpu{};
};
// The peak and the CPU time are those since the previous call.
OperatorUsage TakeOperatorUsage();

// Charges its tasks to the operator.
class MeteredExecutor final : public Executor {
 public:
  explicit MeteredExecutor(Executor& inner) : inner_(inner) {}

  void Post(Task task) override;
  TimerId PostAt(SteadyTime when, Task task) override;
  void Cancel(TimerId timer) override { inner_.Cancel(timer); }

 private:
  Executor& inner_;
};

// Charges its callbacks to the operator, including the bytes that they receive.
class MeteredTransport final : public kube::HttpTransport {
 public:
  explicit MeteredTransport(kube::HttpTransport& inner) : inner_(inner) {}

  void Call(kube::HttpRequest request, UniqueFunction<void(kube::HttpOutcome)> done) override;
  std::unique_ptr<kube::WatchHandle> Watch(kube::HttpRequest request, std::size_t max_line,
                                           Duration idle, kube::WatchSink& sink) override;

 private:
  kube::HttpTransport& inner_;
};

}  // namespace etalon::sim
