// A Kubernetes API server in memory, for tests and simulation; never part of a program. It keeps
// the rules that an operator meets: revisions and generations, conflicts, preconditions,
// finalizers, garbage collection, watches that expire, the wording of refusals.
// Where it knows less than the real one it refuses loudly: kinds, parameters and kinds of patches
// that it does not know. It has no schemas: nothing is checked against them and few defaults are
// filled in. Namespaces need not be created.
//
// Clients reach it through an ApiTransport (transport.h), which adds what networks do. What runs in
// the cluster is in workloads.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/random.h"
#include "kube/http/transport.h"
#include "sim/kube/answer.h"
#include "sim/kube/later.h"
#include "sim/kube/store.h"
#include "sim/kube/target.h"

namespace etalon::sim {

// The simulation begins with the year 2026.
inline constexpr std::chrono::seconds kStartOfTime(1'767'225'600);

struct ApiServerOptions {
  std::size_t history = 10'000;                             // changes that a watch can go back
  Duration collect_after = std::chrono::milliseconds(500);  // the garbage collector comes
  // kNoResizer accepts a larger request, which nothing ever fulfils.
  enum class Volumes : std::uint8_t { kGrow, kStayAsTheyAre, kNoResizer };
  Volumes volumes = Volumes::kGrow;
};

// A client's call that asked for a change, whatever came of it.
struct Write {
  SteadyTime at;
  std::string who;
  kube::Method method;
  std::string path;
  std::string body;
  int status;
};

class ApiServer {
 public:
  // Is told at once, in the middle of the write: it notes what it has to do, and does it later.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnChange(const Change& change) = 0;
    virtual void OnStop() {}
    virtual void OnStart() {}  // anything may be different now
  };

  ApiServer(const Clock& clock, Executor& executor, Random random, ApiServerOptions options = {});
  ApiServer(const ApiServer&) = delete;
  ApiServer& operator=(const ApiServer&) = delete;

  // A call of `who`, answered at once.
  kube::HttpResponse Handle(const std::string& who, const kube::HttpRequest& request);

  // For tests, and for what runs in the cluster: answered even while the server is away.
  ObjectPtr Find(const kube::Resource& resource, const ObjectKey& key) const;  // null: none
  const Objects& All(const kube::Resource& resource) const;
  Answer Create(const kube::Resource& resource, const Json& object);
  // A merge patch.
  Answer Patch(const kube::Resource& resource, const ObjectKey& key, const Json& patch,
               const std::string& subresource = {});
  Answer Delete(const kube::Resource& resource, const ObjectKey& key,
                const Json& options = Json::object());

  // From now on.
  void SetVolumes(ApiServerOptions::Volumes volumes) { options_.volumes = volumes; }
  ApiServerOptions::Volumes volumes() const { return options_.volumes; }
  // A ResourceQuota on the number of pods, which also demands requests and limits of CPU and
  // memory. nullopt removes it.
  void SetPodQuota(std::optional<std::size_t> pods) { pod_quota_ = pods; }
  // From now on, clients get 403 with this message for these calls. An empty one allows them again.
  void Forbid(const kube::Resource& resource, kube::Method method, const std::string& message) {
    forbidden_[{resource.plural, method}] = message;
  }
  // Creates or updates the one event that an object has for this reason.
  void Warn(const Json& object, const std::string& reason, const std::string& note);
  // The client whose call is being handled; empty for the cluster's own work and for tests.
  const std::string& caller() const { return caller_; }

  // What came through Handle.
  const std::vector<Write>& writes() const { return writes_; }
  void ForgetWrites() { writes_.clear(); }

  // Away: calls are refused, watches end; the containers of the cluster go on.
  void Stop();
  void Start();
  bool up() const { return up_; }

  Store Backup() const { return store_; }
  // Everything is as it was when the backup was made. By its nature the counter of revisions goes
  // back too, and who watches from a later one hears nothing until it is reached again; who
  // restores with care lets it go on, and every watch expires.
  enum class Revisions : std::uint8_t { kGoBack, kGoOn };
  void Restore(Store backup, Revisions revisions);
  // From now on, whoever asks for what was before gets 410.
  void ForgetHistory() { store_.Forget(); }

  const Store& store() const { return store_; }
  Later& later() { return later_; }
  std::string TimeText(SteadyTime when) const;

  void Subscribe(Listener& listener) { listeners_.push_back(&listener); }
  void Unsubscribe(Listener& listener) { std::erase(listeners_, &listener); }

 private:
  struct Request {
    kube::Method method;
    Target target;
    std::string content_type;
    Json body;
  };

  Answer Do(const Request& request);
  Answer List(const Target& target) const;
  Answer CreateObject(const Target& target, Json object);
  Answer PatchObject(const Request& request);
  // `after` takes the place of `before`, in what the call may change.
  Answer Replace(const Target& target, const Json& before, Json after);
  Answer DeleteObject(const Request& request);

  const Json& Put(const Kind& kind, const ObjectKey& key, Json object);
  void Remove(const Kind& kind, const ObjectKey& key);
  void Tell(const Change& change);
  // Deletes what has lost all its owners; lets go what shall outlive its owner.
  void CollectSoon();
  void Collect();

  ApiServerOptions options_;
  Random random_;
  Store store_;
  std::vector<Write> writes_;
  std::vector<Listener*> listeners_;
  std::optional<std::size_t> pod_quota_;
  std::map<std::pair<std::string_view, kube::Method>, std::string> forbidden_;
  std::string caller_;
  bool up_ = true;
  bool collecting_ = false;
  Later later_;
};

}  // namespace etalon::sim
