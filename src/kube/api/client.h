// Calls to the API server. Every call that changes something is idempotent or guarded by a
// precondition, since the transport may send it twice; so a call whose outcome is unknown is simply
// tried again, with jittered backoff and the server's Retry-After, until its time is up. A server
// that has just started denies requests until it has read the roles, so a denial that closely
// follows a failed connection is tried again too.
//
// Failures: NOT_FOUND; ALREADY_EXISTS; ABORTED (a precondition or resourceVersion is out of date:
// read again); OUT_OF_RANGE (the resourceVersion is too old: list again); INVALID_ARGUMENT (the
// server's sentence says what is wrong); PERMISSION_DENIED; UNAUTHENTICATED; DEADLINE_EXCEEDED or
// UNAVAILABLE (no answer in time; the last reason is in the message); RESOURCE_EXHAUSTED (too many
// calls wait: it was not sent).
//
// Objects come without metadata.managedFields.
//
// Threads: everything on the executor. Callbacks never run from within the call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "common/random.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "env/clock.h"
#include "env/executor.h"
#include "kube/api/resource.h"
#include "kube/http/transport.h"

namespace etalon::kube {

// Calls wait for a token; those that keep a collection alive are served first.
enum class Priority : std::uint8_t { kLease, kChange, kRead, kReport };

struct Preconditions {  // empty fields are not asked for
  std::string uid;
  std::string resource_version;
};

struct ClientOptions {
  std::string field_manager = "etalon-operator";
  Duration call_timeout = std::chrono::seconds(30);     // all tries together
  Duration attempt_timeout = std::chrono::seconds(10);  // one try
  Duration lease_attempt = std::chrono::seconds(3);     // one try of a call of kLease
  Duration first_retry = std::chrono::milliseconds(200);
  Duration last_retry = std::chrono::seconds(5);
  // A denial is not final for this long after a failed connection. It exceeds `last_retry`.
  Duration restart_grace = std::chrono::seconds(15);
  std::uint32_t calls_per_second = 50;
  std::uint32_t burst = 100;
  std::uint32_t at_once = 32;        // calls under way; those of kLease do not wait for others
  std::size_t max_bytes = 32 << 20;  // of all requests that have no answer yet
  std::size_t max_watch_line = 8 << 20;
};

// What /metrics tells of the client.
struct ClientCounters {
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;   // tries that gave no answer, or 5xx, 429
  std::uint64_t throttled = 0;  // calls that were not sent at once
};

class Client {
 public:
  using Json = nlohmann::json;
  using Done = UniqueFunction<void(Result<Json>)>;  // the object as it now is

  Client(HttpTransport& transport, const Clock& clock, Executor& executor, Random random,
         ClientOptions options = {});
  ~Client();  // callbacks that are open never run
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  void Get(const Resource& resource, const ObjectKey& key, Done done,
           Priority priority = Priority::kRead);
  // One page: {"metadata": {"resourceVersion", "continue"}, "items"}. `query`: "limit=500&...",
  // encoded.
  void List(const Resource& resource, const std::string& ns, const std::string& query, Done done);
  // ALREADY_EXISTS also when an earlier try of this very call has made it: whoever cares compares.
  // The object has its apiVersion, kind, name and namespace. Here and in Patch, unknown fields are
  // rejected.
  void Create(const Resource& resource, const Json& object, Done done,
              Priority priority = Priority::kChange);
  // Merge patch of the object, or of its subresource ("status"). With a resource_version in
  // `expected` ABORTED if the object has changed since.
  void Patch(const Resource& resource, const ObjectKey& key, const Json& patch,
             const Preconditions& expected, std::string_view subresource, Done done,
             Priority priority = Priority::kChange);
  // Success when it is gone already, or goes at once: then with an empty object. Dependents go in
  // the background, or stay. `without_grace` removes a pod although no kubelet confirms its end.
  enum class Dependents : std::uint8_t { kBackground, kOrphan };
  void Delete(const Resource& resource, const ObjectKey& key, const Preconditions& expected,
              Dependents dependents, Done done, bool without_grace = false);

  // Not limited, not retried: the informer does that. `query`: "resourceVersion=17&...", encoded.
  // See HttpTransport::Watch.
  std::unique_ptr<WatchHandle> Watch(const Resource& resource, const std::string& ns,
                                     const std::string& query, Duration idle, WatchSink& sink);

  const ClientCounters& counters() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace etalon::kube
