// The list and watch behind an informer, for any kind of object: pages, bookmarks, restarts by
// resourceVersion, a new list on 410 (in the status line and in the stream), jittered backoff.
//
// Threads: everything on the executor. It may be destroyed at any time, by its own Store's
// functions too; nothing runs afterwards.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "kube/api/client.h"

namespace etalon::kube {

struct ReflectorOptions {
  Resource resource;
  std::string ns = {};              // empty: all
  std::string label_selector = {};  // empty: every object
  std::string name = {};            // only the object of this name; empty: any
  std::uint32_t page = 100;         // objects; reading 100 pods takes about 30 ms
  Duration watch_min =
      std::chrono::seconds(300);  // the server ends a watch at a random time between
  Duration watch_max = std::chrono::seconds(600);
  Duration idle = std::chrono::seconds(90);  // without a byte, bookmarks included: the line is dead
  Duration first_retry = std::chrono::milliseconds(800);
  Duration last_retry = std::chrono::seconds(30);
  // Called for a list or watch that fails differently from the one before.
  std::function<void(const std::string& why)> on_failure = {};
};

struct ReflectorCounters {
  std::uint64_t lists = 0;
  std::uint64_t watches = 0;
  std::uint64_t events = 0;
  std::uint64_t undecodable = 0;  // objects that were left as they were, lines that were no event
  std::string last_failure;       // of a list, a watch or an object; for people
};

class Reflector {
 public:
  class Store {
   public:
    virtual ~Store() = default;
    // A new list: objects come one by one, and Commit makes them all there are. Until then readers
    // see the old ones. A list that fails is followed by the next Begin.
    virtual void Begin() = 0;
    // Here and in Put a failure means that the object cannot be read, and stays as it was.
    virtual Status Add(const nlohmann::json& object) = 0;
    // The object stays as it is, whatever the list says.
    virtual void Keep(const ObjectKey& key) = 0;
    virtual void Commit() = 0;

    virtual Status Put(const nlohmann::json& object) = 0;
    virtual void Remove(const ObjectKey& key) = 0;
  };

  Reflector(Client& client, const Clock& clock, Executor& executor, Random random,
            ReflectorOptions options, Store& store);
  ~Reflector();
  Reflector(const Reflector&) = delete;
  Reflector& operator=(const Reflector&) = delete;

  void Start();
  bool synced() const;  // the first list is there
  // Not synced, or no word from the server for longer than a living watch is silent.
  bool stale() const;
  // Why lists or watches are failing now. Empty if they work.
  std::string failure() const;
  // Of an own write, as the server returned it: the store has it before the watch tells of it.
  // Never undone by what is older, and nothing that is gone comes back.
  void TakeOver(const nlohmann::json& object);
  const ReflectorCounters& counters() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace etalon::kube
