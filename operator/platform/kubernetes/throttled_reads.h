// Repeats reads from the API server for a few subjects, at growing intervals, and keeps the last
// result of each. It serves diagnoses that need something which no watch delivers.
//
// Threads: everything on the executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/time.h"

namespace etalon::controller {

class ThrottledReads {
 public:
  // Receives the result of a read. nullopt keeps the previous one. It may outlive this object.
  using Done = std::function<void(std::optional<std::string>)>;

  // The last result for `key`, or empty. Calls `read` if a read is due.
  std::string Get(const std::string& key, SteadyTime now, const std::function<void(Done)>& read);
  // Forgets the subjects that were not asked about since the last call.
  void EndRound();

 private:
  struct Subject {
    std::string result;
    SteadyTime next_read;
    Duration pause{};
    bool reading = false;
    bool asked = false;
  };

  std::map<std::string, std::shared_ptr<Subject>> subjects_;
};

}  // namespace etalon::controller
