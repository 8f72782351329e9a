#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "common/random.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"
#include "rpc/client/router_pipe.h"
#include "security/credentials.h"

namespace etalon::rpc {

// Calls as an application makes them: over streams to all routers of a collection in turn, each
// with a deadline. What is refused for the moment, or left open by a stream that broke, is sent
// again, to whichever router takes it: so routers may be restarted one by one without a call that
// fails. Threads: any.
class RouterPool {
 public:
  // Runs exactly once, on another thread, at the deadline at the latest. It must not block.
  using Done = RouterPipe::Done;

  // `seed`: of request IDs and pauses; no two pools may have the same. `deadline`: of each call.
  // `addressee`: as of RouterPipe.
  RouterPool(const std::vector<std::string>& addresses, std::uint64_t seed, Duration deadline,
             const Addressee& addressee = {},
             const security::SharedCredentials& credentials = nullptr);
  // Fails what is in flight.
  ~RouterPool();

  // Of a function that changes nothing.
  void Read(v1::ClientCall call, Done done);
  // The call gets a request ID, so it is applied once however often it is sent.
  void Write(v1::ClientCall call, Done done);

  // How many calls were sent again, and for what: "12 (UNAVAILABLE/NON_MASTER 12)".
  std::string Resent() const;

 private:
  struct Call;
  struct Delayed {
    std::chrono::steady_clock::time_point at;
    std::shared_ptr<Call> call;
  };

  void Send(const std::shared_ptr<Call>& call);
  void Finish(const std::shared_ptr<Call>& call, const Status& status, std::string result);
  void ResendLoop();

  const Duration deadline_;
  Random random_;  // under the mutex, once the constructor is done
  const std::uint64_t client_;
  std::vector<std::unique_ptr<RouterPipe>> pipes_;
  std::atomic<std::uint64_t> turn_{0};
  std::atomic<std::uint64_t> sequence_{0};

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, std::uint64_t> resent_;  // by code and reason
  std::vector<Delayed> delayed_;
  bool stopping_ = false;
  std::thread resender_;
};

}  // namespace etalon::rpc
