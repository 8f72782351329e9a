// Finds out how a Job that runs etalonctl is doing, from the Job, its pods and their events.
// The etalonctl container decides, because the Job also depends on injected containers.
//
// Threads: everything on the executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "operator/platform/kubernetes/cluster.h"
#include "operator/platform/kubernetes/event_reader.h"
#include "operator/platform/kubernetes/inventory.h"
#include "operator/resources/jobs.h"

namespace etalon::controller {

// Events are not watched, so the reader of an unfinished Job looks again after this time.
inline constexpr Duration kJobPoll = std::chrono::seconds(3);

// The Jobs that the planner repeats by itself have one of these in their names and annotations.
inline constexpr char kRestorePurpose[] = "restore";
inline constexpr char kBasePurpose[] = "base";
// Such as "etalon.dev/restore-digest".
std::string RunAnnotation(std::string_view purpose, std::string_view what);

struct JobOutcome {
  enum State : std::uint8_t {
    kActive,
    kEnding,  // It has ended, and the cache does not show its result yet.
    kSucceeded,
    kFailed,
  };

  State state = kActive;
  std::string name = {};
  std::string finished = {};     // As TimeText writes it.
  int exit_code = -1;            // Of its last pod. -1 means unknown.
  Json result = Json::object();  // The content of that pod's result file.
  std::string message = {};      // Why it has failed, or what holds it up.
  bool starting = false;         // It is active, and no pod of it runs.
  bool partial = false;          // Its backup is partial, or may be and the result is lost.
  bool suspended = false;
  // etalonctl has ended, but another container keeps the Job from acting on that.
  bool obstructed = false;
  // Set once that has lasted. The caller records the outcome, and then deletes the Job if it has
  // ended(), or else this pod, so that the Job makes its next attempt.
  std::optional<kube::Meta> stuck_pod = {};

  bool ended() const { return state == kSucceeded || state == kFailed; }
};

// Whether `object` has that key with the value true.
bool HasFlag(const Json& object, const char* key);

// The ID, sizes and duration in a result, with the names that statuses use for them.
Json SummaryOf(const JobOutcome& outcome);

// For the Jobs of an existing collection.
JobContext JobContextOf(const Owner& owner, const Inventory& inventory);

class JobReader {
 public:
  explicit JobReader(const Cluster& cluster) : cluster_(cluster), events_(cluster.client) {}

  JobOutcome Read(const kube::Job& job, SteadyTime now);
  // Forgets the Jobs that were not read since the last call.
  void EndRound();

 private:
  struct Memory {
    SteadyTime first_seen;
    SteadyTime ended = SteadyTime::max();
    SteadyTime obstructed = SteadyTime::max();
    // At its deadline a Job deletes its pod, and with it the reason why that did not start.
    std::string trouble = {};
    std::string failure = {};  // Of the last attempt, whose pod may be gone.
    bool read = false;
  };

  void ReadActive(const kube::Job& job, const kube::Pod* pod, SteadyTime now, JobOutcome* out);
  std::string WhyNotRunning(const kube::Job& job, const kube::Pod* pod, SteadyTime now);

  const Cluster& cluster_;
  EventReader events_;
  std::map<std::string, Memory> memories_;  // By the Job's UID.
};

}  // namespace etalon::controller
