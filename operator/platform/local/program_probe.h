// Finds the version of a program that the local platform starts, by running it with --version.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "common/time.h"

namespace etalon::controller {

// The only release whose programs have no --version and whose operator records no versions.
inline constexpr char kFirstVersion[] = "0.1.0";

class ProgramProbe {
 public:
  // The program's output is written to `scratch_path` and removed again.
  ProgramProbe(std::string program, std::string scratch_path,
               Duration timeout = std::chrono::seconds(10))
      : program_(std::move(program)), scratch_path_(std::move(scratch_path)), timeout_(timeout) {}

  // Empty if the program is missing or does not state a version. Runs the program, and blocks for
  // at most the timeout, only if the file has changed or a failed attempt is due for a retry.
  const std::string& Version(SteadyTime now);

 private:
  // The file behind all symbolic links, its size and its modification time.
  using Stamp = std::tuple<std::filesystem::path, std::uintmax_t, std::filesystem::file_time_type>;

  std::string Run() const;

  const std::string program_;
  const std::string scratch_path_;
  const Duration timeout_;
  std::optional<Stamp> stamp_;
  std::string version_;
  SteadyTime retry_at_;
};

}  // namespace etalon::controller
