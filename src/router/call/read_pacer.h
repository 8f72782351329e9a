// Limits the reads in flight of one stream, so that their results fit into its queue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "router/call/flow.h"

namespace etalon::router {

// The size of a result is unknown until it arrives. Each flow therefore starts with a small window,
// which small results open quickly. Flows with large results share a budget with the responses that
// the client has not read. Calls are numbered in the order of their arrival. It does no I/O.
class ReadPacer {
 public:
  static constexpr std::size_t kInitialWindow = 16;
  static constexpr std::size_t kBudgetBytes = std::size_t{12} << 20;

  // `unread_bytes` is called only while results are large.
  explicit ReadPacer(std::function<std::size_t()> unread_bytes)
      : unread_bytes_(std::move(unread_bytes)) {}

  // True if the call may be sent; EndAttempt must follow. Otherwise the call is held.
  bool BeginAttempt(const Flow& flow, std::uint64_t call);
  void EndAttempt(const Flow& flow) { --windows_.at(flow).in_flight; }
  void OnResult(const Flow& flow, std::size_t bytes);

  // A held call that may be sent now. It stays held until Remove.
  std::optional<std::uint64_t> NextReady() const;
  void Remove(const Flow& flow, std::uint64_t call);

  // Call it regularly. It forgets the flows that were idle since the previous call, so that they
  // start small again. It widens the windows of functions, so that slow ones hold up no others.
  void Age();

  bool empty() const { return windows_.empty(); }
  std::size_t held() const { return held_; }
  // The expected size of the results of the held calls.
  std::size_t HeldBytes() const;

 private:
  struct Window {
    std::size_t size = kInitialWindow;
    std::size_t in_flight = 0;
    std::size_t result_bytes = 0;  // A decaying maximum.
    std::set<std::uint64_t> held;
    bool used = true;
  };

  bool HasSpace(const Window& window) const;

  const std::function<std::size_t()> unread_bytes_;
  std::map<Flow, Window> windows_;
  std::size_t held_ = 0;
};

}  // namespace etalon::router
