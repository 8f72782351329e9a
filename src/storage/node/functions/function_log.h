// Writes what stored functions log, and the warnings about them, at a bounded rate.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/logger.h"
#include "common/recent_texts.h"
#include "common/time.h"

namespace etalon::storage {

inline constexpr std::size_t kFunctionLinesPerSecond = 20;

// What one run has for the log.
struct FunctionOutput {
  // Counts the line as dropped if the run has more than could be logged at once.
  void Add(std::string line);

  std::vector<std::string> lines;
  std::uint64_t dropped = 0;
  // Likely mistakes. The texts are static and hold no user data.
  std::vector<std::string_view> warnings;
};

class FunctionLog {
 public:
  void Write(const std::string& function, const FunctionOutput& output, SteadyTime now,
             Logger& log);
  // Logs the number of dropped lines once their second has ended.
  void ReportDropped(SteadyTime now, Logger& log);

 private:
  RecentTexts warned_{std::chrono::minutes(1), /*capacity=*/64};
  SteadyTime window_end_ = SteadyTime::min();
  std::size_t lines_ = 0;  // Logged in this window.
  std::uint64_t dropped_ = 0;
};

}  // namespace etalon::storage
