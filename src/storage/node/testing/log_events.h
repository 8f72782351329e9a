#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/logger.h"

namespace etalon::storage::testing {

// Records the event name of each log line.
class LogEvents final : public Logger {
 public:
  using Names = std::vector<std::string>;

  void Log(LogLevel, std::string_view event, std::initializer_list<LogField>) override {
    names_.emplace_back(event);
  }
  // The events since the previous call.
  Names Take() { return std::exchange(names_, {}); }

 private:
  Names names_;
};

}  // namespace etalon::storage::testing
