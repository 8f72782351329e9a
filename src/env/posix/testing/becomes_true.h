// For tests: waits in real time for a condition.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace etalon {

// Polls the condition. False if it is not true within the limit.
inline bool BecomesTrue(const std::function<bool()>& condition,
                        std::chrono::seconds limit = std::chrono::minutes(1)) {
  const auto end = std::chrono::steady_clock::now() + limit;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

}  // namespace etalon
