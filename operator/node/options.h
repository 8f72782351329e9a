// The configuration of the operator's node.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/time.h"
#include "operator/node/call_window.h"
#include "proto/latency_histogram.h"

namespace etalon::controller {

// Rounds of all nodes that share it.
struct RoundCounters {
  std::uint64_t ok = 0;
  std::uint64_t failed = 0;  // those in which some action waits to be tried again
  LatencyHistogram seconds;
  std::int64_t polling = 0;  // Nodes that are not at rest. The more there are, the less each polls.
};

struct NodeOptions {
  Duration ask_timeout = std::chrono::milliseconds(700);    // of an observation
  Duration ask_timeout_at_rest = std::chrono::seconds(3);   // when nothing hurries
  Duration act_timeout = std::chrono::seconds(5);           // of an action
  Duration after_action = std::chrono::milliseconds(50);    // to the next round
  Duration while_waiting = std::chrono::milliseconds(250);  // the longest
  Duration at_rest = std::chrono::seconds(1);
  Duration at_rest_per_storage = {};  // Lengthens `at_rest` in a large collection.
  Duration retry_cap =
      std::chrono::seconds(5);        // longest pause before a failed action is tried again
  RoundCounters* counters = nullptr;  // outlives the node
  std::string_view log_name = {};     // Outlives the node. Empty means the name in the spec.
  // Each kind of call has its own window, so that none waits behind another kind.
  WindowLimits observations = {.calls = 48};
  WindowLimits declarations = {.calls = 16};  // calls that carry a topology or settings
  WindowLimits commands = {.calls = 16};      // all other actions

  // The longest time between two rounds of an idle collection. A round costs one call per storage.
  Duration RestInterval(std::size_t storages) const {
    constexpr Duration kLongest = std::chrono::seconds(20);
    const Duration by_size = at_rest_per_storage * static_cast<Duration::rep>(storages);
    return std::max(at_rest, std::min(by_size, kLongest));
  }
};

}  // namespace etalon::controller
