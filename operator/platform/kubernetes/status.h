// The status of a ShardedCollection, and the events that tell its story.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "kube/api/wall_time.h"
#include "kube/objects/objects.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/conditions.h"

namespace etalon::controller {

struct StatusInput {
  const kube::Meta& meta;                // of the collection
  std::int64_t generation = 0;           // of the spec that the report is about
  const CollectionSpec* spec = nullptr;  // null: it was refused
  std::vector<std::string> errors;       // of the spec
  Status identity_failure;               // why the collection cannot get an ID
  CollectionId collection;
  std::string volume_size;  // of the largest volume; empty: there is none
  SteadyTime now;
  std::chrono::microseconds wall_of_zero;  // wall-clock time of the steady clock's zero
  const nlohmann::json& written;           // the status as it stands
  std::string cluster_domain;
};

// As the CRD has it. A merge patch: what is absent now is null. A condition keeps the time that
// stands there until it turns, whichever operator saw that.
nlohmann::json StatusOf(const Report& report, const StatusInput& input);

// What people were told of each condition: "True", by type. Of FunctionsReady also the message,
// since each version and each error is news.
using Told = std::map<std::string, std::string>;
Told ToldIn(const nlohmann::json& status);
Told ToldBy(const Report& report);

struct Event {
  std::string action;
  std::string reason;
  std::string note;
  bool warning = false;
};

// The object that reports it about the collection. `number` distinguishes those of the same
// instant.
nlohmann::json EventObject(const Event& event, const kube::Meta& meta,
                           std::chrono::microseconds wall, std::uint64_t number,
                           const std::string& reporter);

// What has turned since then, for `kubectl get events`: conditions that people wait for or have to
// look at.
std::vector<Event> EventsOf(const Told& before, const Report& now);

}  // namespace etalon::controller
