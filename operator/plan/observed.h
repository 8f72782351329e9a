// What the planner sees. Unknown is not empty: what could not be observed is a value of its own
// everywhere, and no action that takes something away rests on an unknown.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/deployment.h"
#include "common/ids.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/router.pb.h"
#include "etalon/v1/topology.pb.h"
#include "operator/plan/conditions.h"
#include "operator/plan/function_source.h"
#include "operator/plan/security_status.h"

namespace etalon::controller {

// A value that was observed in this round, or "unknown" and why.
template <class T>
class Seen {
 public:
  Seen() = default;                            // unknown
  Seen(T value) : value_(std::move(value)) {}  // NOLINT: implicit
  static Seen Unknown(std::string why) {
    Seen out;
    out.why_ = std::move(why);
    return out;
  }

  bool known() const { return value_.has_value(); }
  const T& value() const { return *value_; }
  const T* get() const { return value_ ? &*value_ : nullptr; }
  T* get() { return value_ ? &*value_ : nullptr; }
  const std::string& why() const { return why_; }

 private:
  std::optional<T> value_;
  std::string why_ = "no request has been sent yet";
};

enum class ProcessState : std::uint8_t {
  kUnknown,
  kAbsent,  // nothing was started, or it was stopped on purpose
  kUp,
  kDown,  // it ended by itself and may be started again at restart_at
};

// The Kubernetes node of a pod. A storage's pod that has none gets the node that last had its
// volume.
struct Host {
  std::string name;  // Empty if it is unknown, and on the local platform.
  std::string zone;
  bool has_pod = false;  // The pod is scheduled there.
  bool usable = false;   // It counts in Observed::usable_nodes.
  bool cordoned = false;
  std::optional<Duration> down_for;  // It is not ready or is gone, and the pod is not ready either.
  bool gone = false;                 // Its Node object is deleted.
};

struct Process {
  ProcessState state = ProcessState::kUnknown;
  std::string address;  // host:port, as topologies name it; empty: none is assigned yet
  std::string direct;   // where the operator asks it; empty: at its address
  std::string node;     // machine
  std::string zone;
  Host host;
  std::string
      instance;  // Changes when it may have another disk: UIDs of pod and claim, or its PID.
  SteadyTime restart_at;   // kDown
  std::string last_words;  // kDown: why it ended
  bool ready = false;     // kUp: the platform's own probe succeeds, whatever the operator can reach
  bool outdated = false;  // it runs with another image or other resources than it should
  bool perhaps_outdated = false;  // the platform will know in a moment
  bool stopping = false;          // kUp: it was told to stop, and may still respond
  bool disk_lost = false;         // kDown: it said that its disk counts as lost
  bool disk_doomed = false;       // Its disk is deleted as soon as it ends.
  bool disk_foreign = false;      // kDown: it said that its disk belongs to somebody else
  // It has the security directory, or will have it when it starts again. On Kubernetes this is a
  // property of the pod, not of its template.
  bool secured = false;

  const std::string& asked_at() const { return direct.empty() ? address : direct; }
};

struct StorageSeen {
  ShardUid uid;       // that it was started for
  std::string shard;  // name
  Process process;
  Seen<v1::InfoResponse> info;
};

struct RouterSeen {
  Process process;
  Seen<v1::RouterInfoResponse> info;
  SteadyTime silent_since = SteadyTime::max();  // up, and has not answered since; max: it answers
};

// Routers of one template, which the platform starts, restarts and rolls over by itself.
struct RouterFleet {
  std::uint32_t replicas = 0;
  std::uint64_t version = 0;  // of the topology that they start with; 0: there is no template yet

  bool operator==(const RouterFleet&) const = default;
};

// Versions of the programs that a platform starts. Empty: unknown.
struct ProgramVersions {
  std::string storage;
  std::string router;

  bool operator==(const ProgramVersions&) const = default;
};

// Of an action that was tried and did not succeed, until it does or is no longer planned.
struct Failure {
  std::string sentence;
  SteadyTime since;
  std::uint32_t times = 0;
  bool conflict = false;  // a name is taken by an object that is not ours
};

// Something that no action can repair. It is reported, and does not hold up other work.
struct Problem {
  enum Severity : std::uint8_t {
    kPending,   // Ready is false; it may still resolve by itself
    kStalled,   // Ready is false and Stalled is true
    kNoEffect,  // Stalled is true; the collection works without the setting
    kNotice,    // Only the message of Ready mentions it.
  };
  Severity severity = kPending;
  std::string reason;  // CamelCase
  std::string message;
};

// The result of CheckFunctions.
struct FunctionCheck {
  v1::FunctionSet functions;             // The modules, and their declarations if they load.
  std::optional<std::string> rejection;  // Why they do not load, with file and line.
};

// The run of etalonctl that the last StartRestore, StartArchiver or StartBase began.
struct CtlRun {
  enum State : std::uint8_t {
    kNone,     // There is none.
    kUnknown,  // The platform cannot tell. No other field is set.
    kRunning,  // It runs, or is about to.
    kEnded,
  };
  State state = kNone;
  std::string digest = {};    // As in that action.
  std::uint32_t attempt = 0;  // As in that action.
  int exit_code = 0;          // kEnded: -1 if it was killed, or if the code is unknown.
  // kEnded: the cause of a failure. kRunning: what keeps it from starting, if anything does.
  std::string message = {};

  bool exists() const { return state == kRunning || state == kEnded; }
};

// What the last RecordVolumeSize has recorded.
struct GrowthStep {
  std::uint64_t number = 0;  // 0: there was none.
  std::uint64_t bytes = 0;
  std::uint64_t capacity_bytes = 0;
  Duration age{};
};

using Topologies = std::map<std::uint64_t, v1::Topology>;  // by version, as stored: immutable
using SettingsByVersion = std::map<std::uint64_t, v1::Settings>;
using Forms =
    std::map<ShardUid, v1::FormRequest>;  // what each shard is, or was, formed with: immutable

struct Observed {
  CollectionId collection;
  DeploymentId deployment;
  Seen<Topologies> topologies;
  Seen<SettingsByVersion> settings;
  Seen<Forms> forms;
  Seen<std::set<ShardUid>>
      doomed;  // shards whose deletion has begun: the proof that they retired is on record
  std::uint32_t recorded_format = 0;  // the highest of any RecordFormat; 0: none
  bool recorded_restore = false;      // RecordRestore was executed
  bool recorded_adoption = false;     // `collection` is the ID of an earlier collection
  // These two are set only while no topology is stored.
  bool had_data = false;  // Something that only the platform sees says so, such as the status.
  std::set<std::uint32_t> shards_with_volumes;  // Their numbers.
  CtlRun restore_run;
  CtlRun archiver;  // It never ends on a platform that restarts it by itself.
  CtlRun base_run;
  std::optional<ProgramVersions> programs;  // nullopt: the spec selects images
  // Every process and every data directory that the platform knows, by process name. Unknown: it
  // could not list them.
  Seen<std::map<std::string, StorageSeen>> storages;
  Seen<std::map<std::string, RouterSeen>> routers;
  // Routers that `routers` omits because they are terminating. They may still serve calls.
  std::vector<std::string> stopping_routers;
  // Those on a node that is down are here instead, with that node. They may never terminate.
  std::map<std::string, std::string> stranded_routers;
  std::optional<RouterFleet> fleet;  // nullopt: the planner rolls routers over, one after the other
  bool fleet_changes = false;        // not all of its routers are of its template, or there yet
  bool fleet_blocked = false;        // the platform cannot start the routers of its template
  bool fleet_outdated = false;       // Routers of an older template may still serve calls.
  // What the platform keeps for the collection beside processes and records ("Service
  // orders-router") and is not there as the spec asks for it.
  std::vector<std::string> undeclared;
  std::string pending_template;  // one of those that starts processes; empty: none
  // By zone, the number of nodes that could take a new storage. nullopt: the platform has no nodes.
  std::optional<std::map<std::string, std::uint32_t>> usable_nodes;
  std::uint64_t volume_bytes = 0;  // The size that volumes should have. 0: they have none.
  GrowthStep last_growth;
  std::vector<Problem> problems;
  bool compacts_forms = false;                   // the platform supports CompactForm
  Seen<v1::RebalancerStateResponse> rebalancer;  // from the leader of the shard that runs it
  std::shared_ptr<const FunctionSource> function_source;  // null: none is named, or not read yet
  std::shared_ptr<const SecurityStatus> security;         // set by the node; null: it has no driver

  // What earlier rounds saw, kept by whoever calls the planner. All may be empty after a restart.
  std::map<ShardUid, SteadyTime> led;       // when a leader with a lease last answered
  std::map<std::string, Failure> failures;  // by Key(action)
  SteadyTime next_router_restart;           // no unresponsive router is restarted before
  // The user may have changed the spec: a newer one was rejected, or the operator was suspended.
  bool spec_in_doubt = false;
  Report last;                                                // of the last round
  std::shared_ptr<const FunctionCheck> function_check;        // by the last CheckFunctions
  std::shared_ptr<const v1::FunctionSet> fetched_functions;   // by the last FetchFunctions
  std::shared_ptr<const v1::FunctionSet> restored_functions;  // the same, with `restored`
};

}  // namespace etalon::controller
