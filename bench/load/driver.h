// Drives a workload against routers and measures it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "bench/load/channel.h"
#include "bench/load/samples.h"
#include "bench/load/workload.h"
#include "common/time.h"

namespace etalon::bench {

// How calls reach a router: through the C++ client, on Router.Pipe, or as unary Router.Call.
enum class Transport : std::uint8_t { kClient, kPipe, kUnary };

struct DriverOptions {
  std::vector<std::string> routers;  // addresses; connections go to them in turn
  // Makes connection number `n` to a peer; there are no routers then.
  std::function<std::unique_ptr<Channel>(int n)> connect;
  // A user's Secret for the client, and its contents for the other transports. Unset is plaintext.
  std::optional<std::string> secret_directory;
  security::SharedCredentials credentials;
  Transport transport = Transport::kClient;
  // Replaces the client with the Pipe: for routers without the typed API, and for loads whose
  // failed calls must not be hidden by the client's retries.
  bool bypass_client = false;
  int connections = 1;                 // clients, pipes, or channels of the unary callers
  bool connection_per_caller = false;  // Overrides `connections`.
  std::uint32_t buckets = 0;           // The collection's bucketCount. 0 means unknown.
  // Closed loop: so many callers, each of which sends its next call when it has its answer. Open
  // loop: at most so many calls in flight.
  int outstanding = 64;
  // Calls a second, at even distances; 0: closed loop. The latency of an open loop counts from the
  // time at which a call was due, so a call that had to wait for its turn shows it (no coordinated
  // omission). That of a closed loop is what one caller sees.
  double rate = 0;
  // If not zero, the calls of each such period are due together at its start. At high rates that
  // spares the generator a wake-up, and the system a frame, for every call.
  Duration burst{};
  Duration warm_up = std::chrono::seconds(2);
  // What is measured ends after this time, or after so many calls if `count` is not 0.
  Duration duration = std::chrono::seconds(10);
  std::uint64_t count = 0;
  const std::atomic<bool>* stop = nullptr;       // ends it too, once it is true
  Duration deadline = std::chrono::seconds(10);  // of a call
  bool request_ids = true;
  std::uint32_t request_ttl_millis = 0;  // 0 means the server's default.
  std::uint64_t seed = 1;

  Status Check() const;
  // The transport that Connect uses. The client cannot send a write without a request ID.
  Transport EffectiveTransport() const;
};

struct Measured {
  std::array<Samples, kKinds.size()> by_kind;   // answered without an error
  std::map<std::string, std::uint64_t> errors;  // by code and reason
  double seconds = 0;                           // from the end of the warm-up to the last answer
  // Calls that began in the warm-up. The figures above exclude them.
  std::uint64_t warm_up_calls = 0, warm_up_failures = 0;
  std::uint64_t retries = 0;  // By the client, including the warm-up.
  double idle_percent = 0;    // Of the whole machine, after the warm-up.

  // The longest latency of the calls that ended, also with an error, in each slice of the measured
  // time.
  static constexpr Duration kSlice = std::chrono::milliseconds(50);
  std::vector<Duration> longest;
  // The number of calls that ended without an error in each of those slices.
  std::vector<std::uint64_t> succeeded;

  std::uint64_t calls() const;
  std::uint64_t failures() const;
  double rate() const { return static_cast<double>(calls()) / seconds; }
  Samples All() const;
  double longest_millis() const;
};

// `on_measuring` is called when the warm-up ends and again when the measurement does. Returns
// when every call is answered.
Measured Drive(const Workload& workload, const DriverOptions& options,
               const std::function<void()>& on_measuring);

// A load that runs beside something else, from now until Stop.
class BackgroundLoad {
 public:
  // `workload` outlives it. There is no warm-up.
  BackgroundLoad(const Workload& workload, DriverOptions options);
  ~BackgroundLoad();
  BackgroundLoad(const BackgroundLoad&) = delete;
  BackgroundLoad& operator=(const BackgroundLoad&) = delete;

  Measured Stop();

 private:
  std::atomic<bool> stop_{false};
  DriverOptions options_;
  Measured measured_;
  std::thread thread_;
};

// Opens connection number `n`.
std::unique_ptr<Channel> Connect(const DriverOptions& options, int n);

}  // namespace etalon::bench
