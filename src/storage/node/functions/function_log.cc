#include "storage/node/functions/function_log.h"

#include <utility>

namespace etalon::storage {

void FunctionOutput::Add(std::string line) {
  if (lines.size() < kFunctionLinesPerSecond) return lines.push_back(std::move(line));
  ++dropped;
}

void FunctionLog::Write(const std::string& function, const FunctionOutput& output, SteadyTime now,
                        Logger& log) {
  for (const std::string_view warning : output.warnings) {
    const std::string key = function + " " + std::string(warning);
    if (warned_.Contains(key, now) || !warned_.Add(key, now)) continue;
    log.Warning("function_warning", {{"function", function}, {"warning", warning}});
  }
  if (now >= window_end_) {
    ReportDropped(now, log);
    window_end_ = now + std::chrono::seconds(1);
    lines_ = 0;
  }
  dropped_ += output.dropped;
  for (const std::string& line : output.lines) {
    if (lines_ == kFunctionLinesPerSecond) {
      ++dropped_;
    } else {
      ++lines_;
      log.Info("function_log", {{"function", function}, {"text", line}});
    }
  }
}

void FunctionLog::ReportDropped(SteadyTime now, Logger& log) {
  if (dropped_ == 0 || now < window_end_) return;
  log.Warning("function_log_dropped", {{"lines", std::exchange(dropped_, 0)}});
}

}  // namespace etalon::storage
