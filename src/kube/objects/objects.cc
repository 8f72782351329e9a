#include "kube/objects/objects.h"

#include <algorithm>
#include <array>
#include <limits>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "kube/objects/config_data.h"
#include "kube/objects/content_digest.h"

namespace etalon::kube {
namespace {

using nlohmann::json;

// What a decoder reads, and the first thing in it that is not as it should be.
struct Document {
  const json& root;
  std::string wrong;
};

// "spec.containers.0.name": where in `from` the value is.
bool FindPath(const json& from, const json* value, std::string* path) {
  if (!from.is_structured()) return &from == value;
  if (&from == value) return true;
  for (const auto& [name, child] : from.items()) {
    const std::size_t before = path->size();
    if (before != 0) *path += '.';
    *path += name;
    if (FindPath(child, value, path)) return true;
    path->resize(before);
  }
  return false;
}

// A value of the document. What is absent or null has only fields that are absent.
class Field {
 public:
  explicit Field(Document& document) : Field(document, &document.root) {}

  explicit operator bool() const { return value_ != nullptr; }

  Field operator[](const char* name) const {
    if (value_ == nullptr) return *this;
    if (!value_->is_object()) return Refuse("an object");
    const auto at = value_->find(name);
    return Field(document_, at == value_->end() ? nullptr : &*at);
  }

  std::string Text() const {
    if (value_ == nullptr) return {};
    if (value_->is_string()) return value_->get_ref<const std::string&>();
    Refuse("a string");
    return {};
  }

  template <class Number>
  Number Whole() const {
    if (value_ == nullptr) return 0;
    if (value_->is_number_integer() && !IsLarge()) {
      const auto number = value_->get<std::int64_t>();
      if (number >= std::numeric_limits<Number>::min() &&
          number <= std::numeric_limits<Number>::max()) {
        return static_cast<Number>(number);
      }
    }
    Refuse("an integer in the allowed range");
    return 0;
  }

  bool Flag() const {
    if (value_ == nullptr) return false;
    if (value_->is_boolean()) return value_->get<bool>();
    Refuse("true or false");
    return false;
  }

  std::map<std::string, std::string> Texts() const {
    std::map<std::string, std::string> out;
    if (value_ == nullptr) return out;
    if (!value_->is_object()) {
      Refuse("an object");
      return out;
    }
    for (const auto& [name, value] : value_->items()) {
      out.emplace_hint(out.end(), name, Field(document_, &value).Text());
    }
    return out;
  }

  template <class Take>
  void Each(Take take) const {
    if (value_ == nullptr) return;
    if (!value_->is_array()) {
      Refuse("a list");
      return;
    }
    for (const json& value : *value_) take(Field(document_, &value));
  }

  json Object() const {
    if (value_ == nullptr) return json::object();
    if (value_->is_object()) return *value_;
    Refuse("an object");
    return json::object();
  }

 private:
  Field(Document& document, const json* value)
      : document_(document), value_(value == nullptr || value->is_null() ? nullptr : value) {}

  bool IsLarge() const {
    return value_->is_number_unsigned() &&
           value_->get<std::uint64_t>() > std::numeric_limits<std::int64_t>::max();
  }

  // From here on the field counts as absent.
  Field Refuse(std::string_view expected) const {
    if (document_.wrong.empty()) {
      std::string path;
      FindPath(document_.root, value_, &path);
      if (path.empty()) path = "it";
      document_.wrong = path + " is " + value_->type_name() + ", not " + std::string(expected);
    }
    return Field(document_, nullptr);
  }

  Document& document_;
  const json* value_;
};

// What all that is watched has alike, or has as its name.
constexpr std::array kKnownLabels = {"app.kubernetes.io/instance", "app.kubernetes.io/managed-by",
                                     "app.kubernetes.io/name", "apps.kubernetes.io/pod-index",
                                     "statefulset.kubernetes.io/pod-name"};

Meta ReadMeta(const Field& object) {
  const Field metadata = object["metadata"];
  Meta out;
  out.ns = metadata["namespace"].Text();
  out.name = metadata["name"].Text();
  out.uid = metadata["uid"].Text();
  out.resource_version = metadata["resourceVersion"].Text();
  out.generation = metadata["generation"].Whole<std::int64_t>();
  auto labels = metadata["labels"].Texts();
  for (const char* known : kKnownLabels) labels.erase(known);
  out.labels = Texts(labels);
  auto annotations = metadata["annotations"].Texts();
  // A copy of the whole object, which kubectl keeps for itself.
  annotations.erase("kubectl.kubernetes.io/last-applied-configuration");
  out.annotations = Texts(annotations);
  metadata["ownerReferences"].Each([&](const Field& owner) {
    if (owner["controller"].Flag()) out.owner_uid = owner["uid"].Text();
  });
  out.deleting = static_cast<bool>(metadata["deletionTimestamp"]);
  return out;
}

// `read(object, out)` takes over what is beside the metadata.
template <class T, class Read>
Result<T> DecodeAs(std::string_view kind, const json& object, Read read) {
  Document document{object, {}};
  const Field root(document);
  T out;
  out.meta = ReadMeta(root);
  read(root, out);
  if (document.wrong.empty() && out.meta.name.empty()) document.wrong = "it has no metadata.name";
  if (document.wrong.empty()) return out;
  const std::string name = out.meta.ns.empty() ? out.meta.name : out.meta.ns + "/" + out.meta.name;
  return InvalidArgument(std::string(kind) + " " + name + ": " + document.wrong);
}

// "Reason: message", or one of them.
std::string Said(const Field& by) {
  std::string out = by["reason"].Text();
  const std::string message = by["message"].Text();
  if (!out.empty() && !message.empty()) out += ": ";
  return out + message;
}

// `take(type, condition)` for the conditions of a status, with whether they hold.
template <class Take>
void EachCondition(const Field& status, Take take) {
  status["conditions"].Each([&](const Field& condition) {
    take(condition["type"].Text(), condition["status"].Text() == "True", condition);
  });
}

bool IsReady(const Field& status) {
  bool ready = false;
  EachCondition(status, [&](const std::string& type, bool holds, const Field&) {
    if (type == "Ready") ready = holds;
  });
  return ready;
}

void ReadContainerStatus(const Field& status, std::vector<Container>& containers) {
  const std::string name = status["name"].Text();
  const auto found = std::find_if(containers.begin(), containers.end(),
                                  [&](const Container& c) { return c.name == name; });
  if (found == containers.end()) return;
  const Field state = status["state"];
  found->ready = status["ready"].Flag();
  found->running = static_cast<bool>(state["running"]);
  found->restarts = status["restartCount"].Whole<std::int32_t>();
  found->waiting = Said(state["waiting"]);
  const std::string reason = state["waiting"]["reason"].Text();
  found->blocked = !reason.empty() && reason != "ContainerCreating" && reason != "PodInitializing";
  const Field now = state["terminated"];
  const Field end = now ? now : status["lastState"]["terminated"];
  if (end) {
    found->last_end = std::make_shared<ContainerEnd>(
        ContainerEnd{end["exitCode"].Whole<std::int32_t>(), end["reason"].Text(),
                     end["message"].Text(), end["finishedAt"].Text()});
  }
}

std::set<std::string> SecretVolumes(const Field& pod_spec) {
  std::set<std::string> out;
  pod_spec["volumes"].Each([&](const Field& volume) {
    if (const Field name = volume["secret"]["secretName"]) out.insert(name.Text());
  });
  return out;
}

void ReadUnfinishedInit(const Field& status, Pod& out) {
  std::vector<Container> one(1);
  Container& init = one.front();
  init.name = status["name"].Text();
  if (out.Find(init.name) != nullptr) return;
  ReadContainerStatus(status, one);
  if (init.running || init.blocked || (init.last_end != nullptr && init.last_end->exit_code != 0))
    out.unfinished_init = std::make_shared<Container>(std::move(init));
}

void ReadPod(const Field& object, Pod& out) {
  const Field spec = object["spec"];
  const Field status = object["status"];
  out.node = spec["nodeName"].Text();
  out.secrets = SecretVolumes(spec);
  out.ip = status["podIP"].Text();
  out.phase = status["phase"].Text();
  out.ready = IsReady(status);
  EachCondition(status, [&](const std::string& type, bool holds, const Field& condition) {
    if (type != "PodScheduled" || holds) return;
    if (condition["reason"].Text() != "Unschedulable") return;
    out.unschedulable = condition["message"].Text();
    if (out.unschedulable.empty()) out.unschedulable = "Unschedulable";
  });
  const auto add = [&](const Field& container) {
    Container& added = out.containers.emplace_back();
    added.name = container["name"].Text();
    added.image = container["image"].Text();
  };
  spec["initContainers"].Each([&](const Field& container) {
    if (container["restartPolicy"].Text() == "Always") add(container);
  });
  for (Container& container : out.containers) container.init = true;
  spec["containers"].Each(add);
  status["initContainerStatuses"].Each([&](const Field& one) { ReadUnfinishedInit(one, out); });
  for (const char* list : {"initContainerStatuses", "containerStatuses"}) {
    status[list].Each([&](const Field& one) { ReadContainerStatus(one, out.containers); });
  }
}

// Of what stands against a growing volume, what says most: errors first, then the wait for a
// restart of the pod.
void ReadResizing(const Field& status, Claim& out) {
  std::string error;
  std::string pending;
  EachCondition(status, [&](const std::string& type, bool holds, const Field& condition) {
    if (!holds) return;
    const std::string message = condition["message"].Text();
    const std::string text = message.empty() ? type : type + ": " + message;
    if (type == "ControllerResizeError" || type == "NodeResizeError") error = text;
    if (type == "FileSystemResizePending") pending = text;
    if (type == "Resizing" || type == "FileSystemResizePending") out.resize_started = true;
  });
  const std::string state = status["allocatedResourceStatuses"]["storage"].Text();
  if (error.empty() && (state.ends_with("Infeasible") || state.ends_with("Failed"))) error = state;
  out.resize_failed = !error.empty();
  out.resizing = error.empty() ? pending : error;
}

VolumeRequest ReadVolumeRequest(const Field& spec) {
  VolumeRequest out;
  out.storage = spec["resources"]["requests"]["storage"].Text();
  if (const Field name = spec["storageClassName"]) out.storage_class = name.Text();
  std::set<std::string> modes;
  spec["accessModes"].Each([&](const Field& mode) { modes.insert(mode.Text()); });
  for (const std::string& mode : modes)
    out.access_modes += (out.access_modes.empty() ? "" : ",") + mode;
  return out;
}

// Like DecodeAs, for the kinds whose content is watched for edits.
template <class T, class Read>
Result<T> DecodeWithDigest(std::string_view kind, const json& object, Read read) {
  Result<T> out = DecodeAs<T>(kind, object, read);
  if (out.ok()) out->meta.content = ContentDigest(object);
  return out;
}

// For the kinds that a CRD defines.
template <class T>
void ReadCustomResource(const Field& in, T& out) {
  out.spec = Packed(in["spec"].Object().dump());
  out.status = Packed(in["status"].Object().dump());
  in["metadata"]["finalizers"].Each(
      [&](const Field& one) { out.finalizers.push_back(one.Text()); });
}

}  // namespace

const Container* Pod::Find(const std::string& container) const {
  for (const Container& one : containers) {
    if (one.name == container) return &one;
  }
  return nullptr;
}

template <>
Result<Pod> Decode<Pod>(const json& object) {
  return DecodeAs<Pod>("Pod", object, ReadPod);
}

template <>
Result<StatefulSet> Decode<StatefulSet>(const json& object) {
  return DecodeWithDigest<StatefulSet>(
      "StatefulSet", object, [](const Field& in, StatefulSet& out) {
        out.replicas = in["spec"]["replicas"].Whole<std::int32_t>();
        out.observed_generation = in["status"]["observedGeneration"].Whole<std::int64_t>();
        out.update_revision = in["status"]["updateRevision"].Text();
        out.selector = Texts(in["spec"]["selector"]["matchLabels"].Texts());
        out.secrets = SecretVolumes(in["spec"]["template"]["spec"]);
        bool first = true;
        in["spec"]["volumeClaimTemplates"].Each([&](const Field& claim) {
          if (std::exchange(first, false)) out.claim = ReadVolumeRequest(claim["spec"]);
        });
      });
}

template <>
Result<Deployment> Decode<Deployment>(const json& object) {
  return DecodeWithDigest<Deployment>("Deployment", object, [](const Field& in, Deployment& out) {
    const Field status = in["status"];
    out.replicas = in["spec"]["replicas"].Whole<std::int32_t>();
    out.observed_generation = status["observedGeneration"].Whole<std::int64_t>();
    out.secrets = SecretVolumes(in["spec"]["template"]["spec"]);
    out.pods = status["replicas"].Whole<std::int32_t>();
    out.updated = status["updatedReplicas"].Whole<std::int32_t>();
    EachCondition(status, [&](const std::string& type, bool holds, const Field& condition) {
      if (type == "ReplicaFailure" && holds) out.failure = condition["message"].Text();
    });
  });
}

template <>
Result<ConfigMap> Decode<ConfigMap>(const json& object) {
  return DecodeWithDigest<ConfigMap>("ConfigMap", object, [](const Field& in, ConfigMap& out) {
    for (const auto& [name, text] : in["data"].Texts()) out.data.emplace(name, text);
    for (const auto& [name, value] : in["binaryData"].Texts()) {
      if (const auto text = DecompressedValue(value); text.ok()) out.data.emplace(name, *text);
    }
  });
}

template <>
Result<Claim> Decode<Claim>(const json& object) {
  return DecodeAs<Claim>("PersistentVolumeClaim", object, [](const Field& in, Claim& out) {
    const Field status = in["status"];
    out.phase = status["phase"].Text();
    out.request = ReadVolumeRequest(in["spec"]);
    out.capacity = status["capacity"]["storage"].Text();
    ReadResizing(status, out);
  });
}

template <>
Result<Node> Decode<Node>(const json& object) {
  return DecodeAs<Node>("Node", object, [](const Field& in, Node& out) {
    EachCondition(in["status"], [&](const std::string& type, bool holds, const Field& condition) {
      if (type != "Ready") return;
      out.ready = holds;
      out.ready_changed = condition["lastTransitionTime"].Text();
    });
    out.unschedulable = in["spec"]["unschedulable"].Flag();
    in["spec"]["taints"].Each([&](const Field& taint) {
      out.taints.push_back({taint["key"].Text(), taint["value"].Text(), taint["effect"].Text()});
    });
  });
}

template <>
Result<Other> Decode<Other>(const json& object) {
  return DecodeWithDigest<Other>("object", object, [](const Field&, Other&) {});
}

template <>
Result<Collection> Decode<Collection>(const json& object) {
  return DecodeAs<Collection>("ShardedCollection", object, ReadCustomResource<Collection>);
}

template <>
Result<Job> Decode<Job>(const json& object) {
  return DecodeAs<Job>("Job", object, [](const Field& in, Job& out) {
    out.created = in["metadata"]["creationTimestamp"].Text();
    out.suspended = in["spec"]["suspend"].Flag();
    EachCondition(in["status"], [&](const std::string& type, bool holds, const Field& condition) {
      const Job::State state = type == "Complete"        ? Job::State::kComplete
                               : type == "FailureTarget" ? Job::State::kFailing
                               : type == "Failed"        ? Job::State::kFailed
                                                         : Job::State::kActive;
      if (!holds || state <= out.state) return;
      out.state = state;
      // The first of the two conditions of a failure gives its time.
      if (out.finished.empty()) out.finished = condition["lastTransitionTime"].Text();
      if (state != Job::State::kComplete) out.failure = condition["reason"].Text();
    });
  });
}

template <>
Result<Backup> Decode<Backup>(const json& object) {
  return DecodeAs<Backup>("CollectionBackup", object, [](const Field& in, Backup& out) {
    ReadCustomResource(in, out);
    out.created = in["metadata"]["creationTimestamp"].Text();
    out.deleted = in["metadata"]["deletionTimestamp"].Text();
  });
}

}  // namespace etalon::kube
