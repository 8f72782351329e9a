// Collects the problems of one round, and remembers how long each has lasted. Pods are briefly
// unschedulable and volumes take a moment to grow, so a problem stalls only after a grace period.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/time.h"
#include "operator/plan/observed.h"

namespace etalon::controller {

inline constexpr Duration kProblemGrace = std::chrono::seconds(10);

class Findings {
 public:
  void BeginRound(SteadyTime now) {
    now_ = now;
    before_ = std::exchange(since_, {});
  }
  // For how long `subject` has been named in every round.
  Duration Age(const std::string& subject) {
    const auto known = before_.find(subject);
    return now_ -
           since_.try_emplace(subject, known == before_.end() ? now_ : known->second).first->second;
  }
  // Duration::max() as `grace` is for what normally ends without help.
  void Add(const std::string& subject, std::string reason, std::string message,
           Duration grace = kProblemGrace) {
    Add({Age(subject) >= grace ? Problem::kStalled : Problem::kPending, std::move(reason),
         std::move(message)});
  }
  void Add(Problem problem) { problems_.push_back(std::move(problem)); }
  std::vector<Problem> EndRound() {
    before_.clear();
    return std::exchange(problems_, {});
  }

  std::size_t count() const { return problems_.size(); }
  SteadyTime now() const { return now_; }

 private:
  SteadyTime now_;
  std::map<std::string, SteadyTime> since_;
  std::map<std::string, SteadyTime> before_;
  std::vector<Problem> problems_;
};

}  // namespace etalon::controller
