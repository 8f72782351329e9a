// The way of one client to the simulated API server, with all that may happen on it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/random.h"
#include "kube/http/transport.h"
#include "sim/kube/api_server.h"

namespace etalon::sim {

enum class Fault : std::uint8_t {
  kNone,
  kRefused,      // no connection
  kLostRequest,  // a time-out, and the server knows nothing of it
  kLostAnswer,   // a time-out, though the server did what was asked
  kThrottled,    // 429 with Retry-After
  kError,        // 500; nothing was done
};

struct Faults {
  Duration least_latency = std::chrono::milliseconds(1);  // one way
  Duration most_latency = std::chrono::milliseconds(5);

  // Of a thousand calls and beginnings of watches, so many end this way.
  std::uint32_t refused = 0;
  std::uint32_t lost_requests = 0;
  std::uint32_t lost_answers = 0;
  std::uint32_t throttled = 0;
  std::uint32_t errors = 0;
  // Is asked first; the rates decide where it has no answer.
  std::function<std::optional<Fault>(const kube::HttpRequest&)> script;

  // Of a thousand times that a watch has something to tell, so often this happens instead.
  std::uint32_t cut = 0;      // the connection ends
  std::uint32_t silent = 0;   // nothing is heard any more, and no end
  std::uint32_t delayed = 0;  // it comes up to `delay` later
  std::uint32_t doubled = 0;  // it comes, and all of it once more
  Duration delay = std::chrono::seconds(20);
  // How a watch from a forgotten revision ends: by the status of the response, or by an event.
  enum class Gone : std::uint8_t { kStatus, kEvent };
  Gone gone = Gone::kEvent;
};

class ApiTransport final : public kube::HttpTransport {
 public:
  // `who` is how the server's list of writes names the client. Clock and executor are the client's;
  // what the server got is done even if the client is gone by then. The server outlives this.
  ApiTransport(ApiServer& server, std::string who, const Clock& clock, Executor& executor,
               Random random);
  ~ApiTransport() override;

  void Call(kube::HttpRequest request, UniqueFunction<void(kube::HttpOutcome)> done) override;
  std::unique_ptr<kube::WatchHandle> Watch(kube::HttpRequest request, std::size_t max_line,
                                           Duration idle, kube::WatchSink& sink) override;

  Faults& faults() { return faults_; }
  // Nothing passes in either direction, and nobody is told.
  enum class Line : std::uint8_t { kOpen, kDead };
  void SetLine(Line line);

 private:
  class Watcher;

  Fault Choose(const kube::HttpRequest& request);
  Duration Latency() { return random_.Between(faults_.least_latency, faults_.most_latency); }

  ApiServer& server_;
  const std::string who_;
  const Clock& clock_;
  Executor& executor_;
  Random random_;
  Faults faults_;
  Line line_ = Line::kOpen;
  std::uint64_t next_watcher_ = 0;
  std::map<std::uint64_t, Watcher*> watchers_;
  const std::shared_ptr<Later> later_;
};

}  // namespace etalon::sim
