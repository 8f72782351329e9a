#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/time.h"
#include "kube/http/line_framer.h"
#include "kube/http/transport.h"

namespace etalon::kube {

// What comes of one request: the HTTP library's threads fill it, a task of the executor empties it.
class Inbox {
 public:
  struct Limits {
    std::size_t body = 0;     // of an answer that is taken as a whole
    std::size_t waiting = 0;  // of lines that nobody took yet; a single one may be longer
    // Of one line. If set, the body of a 200 is taken line by line.
    std::optional<std::size_t> line = {};
  };

  // `wake` runs on the library's threads when there is something to take and the last Take left
  // nothing.
  Inbox(Limits limits, std::function<void()> wake) : limits_(limits), wake_(std::move(wake)) {}

  // The library's side, one call at a time but for OnHead, which may come after the first bytes.
  // False: no more is wanted, the connection may be closed.
  bool OnHead(int status, std::optional<Duration> retry_after);
  bool OnBytes(std::string_view bytes);
  void OnEnd(std::optional<HttpFailure> failure);

  struct Taken {
    std::vector<std::string> lines;
    std::optional<HttpOutcome> outcome;  // after the last line
    bool more = false;                   // take again; `wake` will not run for it
  };
  // About `bytes` of lines, at least one if there is one.
  Taken Take(std::size_t bytes);

 private:
  void Add(std::string_view bytes);
  void Fail(HttpFailure::Kind kind, std::string text);
  // Ends each call of the library's side; `lock` is of mutex_.
  bool Publish(std::unique_lock<std::mutex> lock);

  const Limits limits_;
  const std::function<void()> wake_;

  std::mutex mutex_;  // guards all below
  HttpResponse response_;
  std::optional<LineFramer> framer_;
  std::deque<std::string> lines_;
  std::size_t waiting_ = 0;  // cost of lines_
  std::optional<HttpFailure> failure_;
  bool ended_ = false;
  bool awake_ = false;  // somebody will Take
};

}  // namespace etalon::kube
