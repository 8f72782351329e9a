#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "ctl/files/record.h"
#include "ctl/files/repeated_keys.h"

namespace etalon::ctl {

// Notices the records of a valid file that will not be stored as the user may expect.
class ImportFindings {
 public:
  struct Options {
    bool first_wins = false;  // Of the lines with one key.
    bool with_ttl = false;    // Whether --ttl is given.
  };

  explicit ImportFindings(Options options) : options_(options) {}

  void Add(const Record& record, std::uint64_t line, std::uint64_t now_millis);

  std::vector<std::string> Warnings() const;
  // Sets `repeated` and `expired`, unless they are 0.
  void AddCounts(nlohmann::json* result) const;

 private:
  Options options_;
  RepeatedKeys repeated_;
  std::string first_repeat_;
  std::uint64_t with_expiry_ = 0;
  std::uint64_t expired_ = 0;
};

}  // namespace etalon::ctl
