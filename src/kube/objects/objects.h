// What the operator keeps of the objects it watches: typed and small (1.1 KB a pod instead of 10
// and more), since one operator holds all collections of a cluster in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "kube/api/resource.h"
#include "kube/objects/packed.h"
#include "kube/objects/texts.h"

namespace etalon::kube {

struct Meta {
  std::string ns;
  std::string name;
  std::string uid;
  std::string resource_version;
  std::int64_t generation = 0;
  Texts labels;  // but for those that all have alike
  Texts annotations;
  std::string owner_uid;      // of the controller among the owners; empty: none
  std::uint64_t content = 0;  // ContentDigest; only of the kinds that the operator creates
  bool deleting = false;

  ObjectKey key() const { return {ns, name}; }
  // Empty when there is none.
  std::string Label(std::string_view label) const { return labels.At(label); }
  std::string Annotation(std::string_view annotation) const { return annotations.At(annotation); }
};

struct ContainerEnd {
  std::int32_t exit_code = 0;
  std::string reason;     // "Error", "OOMKilled"
  std::string message;    // the end of its log
  std::string time = {};  // as TimeText writes it
};

struct Container {
  std::string name;
  std::string image;  // as the pod asks for it
  bool ready = false;
  bool running = false;
  std::int32_t restarts = 0;
  std::string waiting;   // reason: "CrashLoopBackOff", "ImagePullBackOff"; with the message, if any
  bool blocked = false;  // `waiting` is not a normal step of its start
  bool init = false;     // The kubelet stops it once the ordinary containers have ended.
  std::shared_ptr<const ContainerEnd> last_end;  // null: it never ended
};

struct Pod {
  Meta meta;
  std::string node;  // empty: not scheduled
  std::string ip;
  std::string phase;
  bool ready = false;
  std::string unschedulable;          // why; empty: it is not said to be
  std::vector<Container> containers;  // init containers that keep running included
  std::set<std::string> secrets;      // that it has as volumes
  // The init container that has failed, or for whose end the pod waits. Null if there is none.
  std::shared_ptr<const Container> unfinished_init;

  bool ended() const { return phase == "Failed" || phase == "Succeeded"; }
  const Container* Find(const std::string& container) const;
};

// The spec of a claim.
struct VolumeRequest {
  std::string storage;
  std::optional<std::string> storage_class;  // nullopt: the cluster's default
  std::string access_modes;                  // sorted, with commas
};

struct StatefulSet {
  Meta meta;
  std::int32_t replicas = 0;
  std::int64_t observed_generation = 0;
  std::string update_revision;    // pods carry theirs in the label controller-revision-hash
  Texts selector;                 // its matchLabels, which cannot be changed
  VolumeRequest claim;            // of the first volume claim template
  std::set<std::string> secrets;  // that its pod template has as volumes
};

struct Deployment {
  Meta meta;
  std::int32_t replicas = 0;
  std::int64_t observed_generation = 0;
  std::int32_t pods = 0;          // of all revisions
  std::int32_t updated = 0;       // of the newest
  std::string failure;            // why it cannot create pods; empty: it can
  std::set<std::string> secrets;  // that its pod template has as volumes
};

struct ConfigMap {
  Meta meta;
  std::map<std::string, Packed> data;  // includes the text of each CompressedValue
};

struct Claim {
  Meta meta;
  std::string phase;
  VolumeRequest request;
  std::string capacity;         // that it has
  std::string resizing;         // condition that stands against it, with its message; empty: none
  bool resize_failed = false;   // `resizing` is an error
  bool resize_started = false;  // a resizer or a kubelet is working on it
};

struct Node {
  struct Taint {
    std::string key;
    std::string value;
    std::string effect;
  };

  Meta meta;
  bool ready = false;
  std::string ready_changed;  // When it last became ready or not ready, as TimeText writes it.
  bool unschedulable = false;
  std::vector<Taint> taints;
};

// Times are as TimeText writes them.
struct Job {
  // kFailing: it has failed, but some of its pods are still terminating.
  enum class State : std::uint8_t { kActive, kComplete, kFailing, kFailed };

  Meta meta;
  State state = State::kActive;
  std::string finished;  // empty while it is active
  std::string failure;   // why it failed, such as "DeadlineExceeded"
  std::string created;
  bool suspended = false;
};

// Of kinds of which nothing but this is looked at.
struct Other {
  Meta meta;
};

struct Collection {
  Meta meta;
  Packed spec;  // JSON
  Packed status;
  std::vector<std::string> finalizers;
};

// A CollectionBackup.
struct Backup {
  Meta meta;
  std::string created;
  std::string deleted;  // when its deletion was requested; empty: it was not
  Packed spec;          // JSON
  Packed status;
  std::vector<std::string> finalizers;
};

// INVALID_ARGUMENT names the object and the field that has another type than it should. Fields that
// are absent or null have their defaults; unknown ones are ignored. Never throws.
template <class T>
Result<T> Decode(const nlohmann::json& object);
template <>
Result<Pod> Decode<Pod>(const nlohmann::json& object);
template <>
Result<StatefulSet> Decode<StatefulSet>(const nlohmann::json& object);
template <>
Result<Deployment> Decode<Deployment>(const nlohmann::json& object);
template <>
Result<ConfigMap> Decode<ConfigMap>(const nlohmann::json& object);
template <>
Result<Claim> Decode<Claim>(const nlohmann::json& object);
template <>
Result<Node> Decode<Node>(const nlohmann::json& object);
template <>
Result<Other> Decode<Other>(const nlohmann::json& object);
template <>
Result<Collection> Decode<Collection>(const nlohmann::json& object);
template <>
Result<Job> Decode<Job>(const nlohmann::json& object);
template <>
Result<Backup> Decode<Backup>(const nlohmann::json& object);

}  // namespace etalon::kube
