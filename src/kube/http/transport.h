// HTTP as the rest of kube/ sees it: calls, and watches that bring one line after the other.
// Whoever implements it (cpprestsdk in programs, a simulated API server in sim/) knows the server's
// address and credentials; whoever uses it knows paths and bodies only.
//
// Threads: all functions are called from tasks of the node's core executor, and all callbacks run
// as tasks of it, never from within the call that asked for them. Destroying what is returned, or
// the transport, ends its callbacks at once and never waits.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "common/time.h"
#include "common/unique_function.h"

namespace etalon::kube {

enum class Method : unsigned char { kGet, kPost, kPut, kPatch, kDelete };

struct HttpRequest {
  Method method = Method::kGet;
  std::string path = {};          // "/api/v1/pods?limit=500", encoded
  std::string content_type = {};  // of the body, empty without one
  std::string body = {};
  Deadline deadline = {};  // of a call: when it ends at the latest. A watch has none
};

// Any status that the server gave, 4xx and 5xx too.
struct HttpResponse {
  int status = 0;
  std::optional<Duration> retry_after;
  std::string body;
};

// Why there is no response.
struct HttpFailure {
  enum class Kind : unsigned char {
    kConnect,   // refused, unreachable, no such name
    kTls,       // the server's certificate, or ours
    kTimeout,   // the deadline, or no byte for too long
    kClosed,    // the connection ended before the response did
    kProtocol,  // not HTTP, or longer than allowed
    kLocal,     // credentials that cannot be read, a request that cannot be sent
  };
  Kind kind = Kind::kConnect;
  // The server may have acted: read before a write that is not idempotent is sent again.
  bool maybe_sent = false;
  std::string text;
};

struct HttpOutcome {
  HttpResponse response;  // if there was no failure
  std::optional<HttpFailure> failure;
};

class WatchSink {
 public:
  virtual ~WatchSink() = default;
  // One line of the body, without its end.
  virtual void OnLine(std::string line) = 0;
  // The watch is over; the last callback. A status other than 200 comes with its body, and without
  // lines before it. What was received but is no whole line is dropped.
  virtual void OnEnd(HttpOutcome outcome) = 0;
};

// Ends the watch when it is destroyed.
class WatchHandle {
 public:
  virtual ~WatchHandle() = default;
};

class HttpTransport {
 public:
  virtual ~HttpTransport() = default;

  // `done` runs exactly once, unless the transport is destroyed before.
  virtual void Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) = 0;

  // `sink` outlives the handle. A line longer than `max_line` ends the watch (kProtocol); lines
  // that nobody takes are bounded in bytes, over the bound the watch ends too (kClosed): list
  // again. A watch that brings no byte for `idle` ends with kTimeout.
  virtual std::unique_ptr<WatchHandle> Watch(HttpRequest request, std::size_t max_line,
                                             Duration idle, WatchSink& sink) = 0;
};

}  // namespace etalon::kube
