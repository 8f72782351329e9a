#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "common/time.h"
#include "env/executor.h"
#include "kube/http/credentials.h"
#include "kube/http/transport.h"

namespace etalon::kube {

// The HTTP library's threads are the process's. Call StartHttp at the start of main: when the
// signals are blocked that main waits for, and before there are other threads or anything uses
// OpenSSL. After it OpenSSL finds no CAs of the system, here and in child processes: no server is
// checked against them, and to load them takes 40 ms a connection.
void StartHttp();
// At the end of main, when all transports are gone: waits for what they left to end. False if it
// does not within `limit`: then a normal exit would hang, leave by _Exit.
bool FinishHttp(Duration limit);

struct RestOptions {
  std::string user_agent = "etalon";
  Duration idle = std::chrono::seconds(30);         // a call during which no byte comes ends
  std::size_t max_body = std::size_t{64} << 20;     // of an answer
  std::size_t max_waiting = std::size_t{16} << 20;  // of a watch's lines that nobody took yet
};

// On cpprestsdk. Reads token and certificates anew as they are needed, so they may be replaced. A
// call that may change something has a connection of its own and is sent once; GETs share
// connections, and are sent again when the server has closed one.
//
// Not bounded: the head of an answer and a single chunk of it; `idle` ends both.
class RestTransport final : public HttpTransport {
 public:
  // `executor` outlives the transport.
  RestTransport(Credentials credentials, Executor& executor, RestOptions options = {});
  ~RestTransport() override;
  RestTransport(const RestTransport&) = delete;
  RestTransport& operator=(const RestTransport&) = delete;

  void Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) override;
  std::unique_ptr<WatchHandle> Watch(HttpRequest request, std::size_t max_line, Duration idle,
                                     WatchSink& sink) override;

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace etalon::kube
