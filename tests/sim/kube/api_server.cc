#include "sim/kube/api_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "kube/api/wall_time.h"
#include "sim/kube/rules.h"

namespace etalon::sim {

namespace {

using kube::Method;
using std::chrono::seconds;

constexpr const char* kOrphan = "orphan";  // the finalizer

// Of the metadata, what the server alone writes.
constexpr const char* kOwnFields[] = {"name",
                                      "namespace",
                                      "uid",
                                      "resourceVersion",
                                      "generation",
                                      "creationTimestamp",
                                      "deletionTimestamp",
                                      "deletionGracePeriodSeconds"};

const std::set<std::string> kParameters = {"allowWatchBookmarks",
                                           "continue",
                                           "fieldManager",
                                           "fieldSelector",
                                           "fieldValidation",
                                           "labelSelector",
                                           "limit",
                                           "propagationPolicy",
                                           "resourceVersion",
                                           "resourceVersionMatch",
                                           "timeoutSeconds",
                                           "watch"};

std::string NewUid(Random& random) {
  const std::uint64_t a = random.Next();
  const std::uint64_t b = random.Next();
  return fmt::format("{:08x}-{:04x}-4{:03x}-a{:03x}-{:012x}", a >> 32, a >> 16 & 0xffff, a & 0xfff,
                     b >> 48 & 0xfff, b & 0xffffffffffff);
}

std::string NameSuffix(Random& random) {
  constexpr std::string_view letters = "bcdfghjklmnpqrstvwxz2456789";
  std::string suffix;
  for (int i = 0; i < 5; ++i) suffix += letters[random.Below(letters.size())];
  return suffix;
}

// A field that is null is not there.
void DropNulls(Json& value) {
  if (value.is_array()) {
    for (Json& item : value) DropNulls(item);
  }
  if (!value.is_object()) return;
  for (auto it = value.begin(); it != value.end();) {
    if (it->is_null()) {
      it = value.erase(it);
    } else {
      DropNulls(*it++);
    }
  }
}

// Empty if the object can be what is written to the target.
std::string Mismatch(const Target& target, const Json& object) {
  const kube::Resource& resource = target.kind->resource;
  if (TextAt(object, {"apiVersion"}) != kube::ApiVersion(resource) ||
      TextAt(object, {"kind"}) != resource.kind) {
    return fmt::format("the object is no {} {}", kube::ApiVersion(resource), resource.kind);
  }
  const std::string& name = TextAt(object, {"metadata", "name"});
  if (!target.key.name.empty() && name != target.key.name) {
    return fmt::format("the name of the object ({}) does not match the name on the URL ({})", name,
                       target.key.name);
  }
  const std::string& ns = TextAt(object, {"metadata", "namespace"});
  if (!ns.empty() && ns != target.key.ns) {
    return "the namespace of the provided object does not match the namespace sent on the request";
  }
  return {};
}

// The first that differs of what a caller said of the object's identity and revision, as a
// sentence.
std::string Outdated(const Json& expected, const Json& object) {
  const std::string& uid = TextAt(expected, {"uid"});
  const std::string& real_uid = TextAt(object, {"metadata", "uid"});
  if (!uid.empty() && uid != real_uid) {
    return fmt::format("Precondition failed: UID in precondition: {}, UID in object meta: {}", uid,
                       real_uid);
  }
  const std::string& revision = TextAt(expected, {"resourceVersion"});
  if (!revision.empty() && revision != TextAt(object, {"metadata", "resourceVersion"})) {
    return "the object has been modified; please apply your changes to the latest version and try "
           "again";
  }
  return {};
}

bool MayGo(const Json& object) {
  return IsDeleting(object) && At(object, {"metadata", "finalizers"}).empty() &&
         At(object, {"metadata", "deletionGracePeriodSeconds"}) == 0;
}

}  // namespace

ApiServer::ApiServer(const Clock& clock, Executor& executor, Random random,
                     ApiServerOptions options)
    : options_(options), random_(random), store_(options.history), later_(clock, executor) {}

kube::HttpResponse ApiServer::Handle(const std::string& who, const kube::HttpRequest& request) {
  Answer answer;
  std::optional<Target> target = ParseTarget(request.path);
  Json body = request.body.empty() ? Json() : Json::parse(request.body, nullptr, false);
  if (!target) {
    answer = Refusal(404, "NotFound", "the server could not find the requested resource");
  } else if (const std::string& why = forbidden_[{target->kind->resource.plural, request.method}];
             !why.empty()) {
    answer = Refusal(403, "Forbidden", why);
  } else if (body.is_discarded()) {
    answer = BadRequest("the body of the request is no JSON");
  } else {
    caller_ = who;
    answer = Do({request.method, *std::move(target), request.content_type, std::move(body)});
    caller_.clear();
  }
  if (request.method != Method::kGet) {
    writes_.push_back(
        {later_.now(), who, request.method, request.path, request.body, answer.status});
  }
  return {answer.status, std::nullopt, kube::ToText(answer.body)};
}

ObjectPtr ApiServer::Find(const kube::Resource& resource, const ObjectKey& key) const {
  return store_.Find(KindOf(resource), key);
}

const Objects& ApiServer::All(const kube::Resource& resource) const {
  return store_.All(KindOf(resource));
}

Answer ApiServer::Create(const kube::Resource& resource, const Json& object) {
  return Do({Method::kPost,
             {&KindOf(resource), {TextAt(object, {"metadata", "namespace"}), ""}, "", {}},
             "",
             object});
}

Answer ApiServer::Patch(const kube::Resource& resource, const ObjectKey& key, const Json& patch,
                        const std::string& subresource) {
  return Do({Method::kPatch,
             {&KindOf(resource), key, subresource, {}},
             "application/merge-patch+json",
             patch});
}

Answer ApiServer::Delete(const kube::Resource& resource, const ObjectKey& key,
                         const Json& options) {
  return Do({Method::kDelete, {&KindOf(resource), key, "", {}}, "", options});
}

void ApiServer::Warn(const Json& object, const std::string& reason, const std::string& note) {
  const std::string& uid = TextAt(object, {"metadata", "uid"});
  const ObjectKey key{TextAt(object, {"metadata", "namespace"}), uid + "." + reason};
  const Json event = {{"apiVersion", kube::ApiVersion(kube::kEvents)},
                      {"kind", "Event"},
                      {"metadata", {{"name", key.name}, {"namespace", key.ns}}},
                      {"type", "Warning"},
                      {"reason", reason},
                      {"note", note},
                      {"regarding", {{"uid", uid}}}};
  (void)(Find(kube::kEvents, key) ? Patch(kube::kEvents, key, event)
                                  : Create(kube::kEvents, event));
}

Answer ApiServer::Do(const Request& request) {
  const Target& target = request.target;
  for (const auto& [name, value] : target.query) {
    if (!kParameters.contains(name)) {
      return BadRequest("the simulated API server does not know the parameter " + name);
    }
  }
  const bool is_collection = target.key.name.empty();
  const ObjectPtr live = store_.Find(*target.kind, target.key);
  try {
    switch (request.method) {
      case Method::kGet:
        if (is_collection) return List(target);
        return live ? Answer{200, *live} : NotFound(*target.kind, target.key.name);
      case Method::kPost:
        if (is_collection) return CreateObject(target, request.body);
        break;
      case Method::kPut:
        if (is_collection) break;
        if (const std::string why = Mismatch(target, request.body); !why.empty()) {
          return BadRequest(why);
        }
        return live ? Replace(target, *live, request.body)
                    : NotFound(*target.kind, target.key.name);
      case Method::kPatch:
        if (!is_collection) return PatchObject(request);
        break;
      case Method::kDelete:
        if (!is_collection) return DeleteObject(request);
        break;
    }
  } catch (const Json::exception& e) {  // a field has another type than it should have
    return BadRequest(e.what());
  }
  return Refusal(405, "MethodNotAllowed",
                 "the server does not allow this method on the requested resource");
}

Answer ApiServer::List(const Target& target) const {
  const std::optional<Selector> selector = Selector::Parse(target.Query("labelSelector"));
  if (!selector) return BadRequest("unable to parse requirement: " + target.Query("labelSelector"));
  if (!target.Query("watch").empty()) return BadRequest("a watch is asked for as a call");
  const std::string& field = target.Query("fieldSelector");
  constexpr std::string_view kRegarding = "regarding.uid=";
  constexpr std::string_view kNamed = "metadata.name=";
  if (!field.empty() && !field.starts_with(kRegarding) && !field.starts_with(kNamed))
    return BadRequest("the simulated API server does not know the field selector " + field);
  const auto number = [&](const std::string& text) -> std::uint64_t {
    return text.empty() ? 0 : std::strtoull(text.c_str(), nullptr, 10);
  };
  std::uint64_t revision = store_.revision();
  if (const std::uint64_t least = number(target.Query("resourceVersion")); least > revision) {
    return Refusal(
        504, "Timeout",
        fmt::format("Timeout: Too large resource version: {}, current: {}", least, revision),
        {{"causes", Json::array({{{"reason", "ResourceVersionTooLarge"},
                                  {"message", "Too large resource version"}}})},
         {"retryAfterSeconds", 1}});
  }
  ObjectKey last;  // on the page before
  if (const std::string& token = target.Query("continue"); !token.empty()) {
    const std::size_t ns = token.find('/');
    const std::size_t name = token.find('/', ns + 1);
    if (name == std::string::npos) return BadRequest("continue key is not valid: " + token);
    revision = number(token);
    last = {token.substr(ns + 1, name - ns - 1), token.substr(name + 1)};
  }
  const std::optional<Objects> objects = store_.AllAt(*target.kind, revision);
  if (!objects) {
    return Expired(
        "The provided continue parameter is too old to display a consistent list result.");
  }

  const kube::Resource& resource = target.kind->resource;
  const std::uint64_t limit = number(target.Query("limit"));
  Json items = Json::array();
  Json meta = {{"resourceVersion", std::to_string(revision)}};
  for (auto it = objects->upper_bound(last); it != objects->end(); ++it) {
    const auto& [key, object] = *it;
    if (!target.key.ns.empty() && key.ns != target.key.ns) continue;
    if (!selector->Matches(*object)) continue;
    if (field.starts_with(kRegarding) &&
        TextAt(*object, {"regarding", "uid"}) != field.substr(kRegarding.size())) {
      continue;
    }
    if (field.starts_with(kNamed) && key.name != field.substr(kNamed.size())) continue;
    if (limit != 0 && items.size() == limit) {
      meta["continue"] = fmt::format("{}/{}/{}", revision, last.ns, last.name);
      break;
    }
    Json item = *object;
    if (resource.group != kube::kCollections.group) {  // only items of custom resources have them
      item.erase("apiVersion");
      item.erase("kind");
    }
    items.push_back(std::move(item));
    last = key;
  }
  return {200,
          {{"apiVersion", kube::ApiVersion(resource)},
           {"kind", std::string(resource.kind) + "List"},
           {"metadata", std::move(meta)},
           {"items", std::move(items)}}};
}

Answer ApiServer::CreateObject(const Target& target, Json object) {
  const Kind& kind = *target.kind;
  if (const std::string why = Mismatch(target, object); !why.empty()) return BadRequest(why);
  if (kind.resource.namespaced && target.key.ns.empty()) return BadRequest("no namespace is named");
  DropNulls(object);
  Json& meta = object["metadata"];
  if (meta.contains("resourceVersion")) {
    return Refusal(500, "", "resourceVersion should not be set on objects to be created");
  }
  std::string name = TextAt(meta, {"name"});
  if (name.empty() && meta.contains("generateName")) {
    name = TextAt(meta, {"generateName"}) + NameSuffix(random_);
  }
  if (name.empty()) {
    return Invalid(kind, name, "metadata.name: Required value: name or generateName is required");
  }
  const ObjectKey key{target.key.ns, name};
  if (const ObjectPtr other = store_.Find(kind, key)) {
    return Refusal(
        409, "AlreadyExists",
        fmt::format("{}{} \"{}\" already exists",
                    IsDeleting(*other) ? "object is being deleted: " : "", kind.Name(), name));
  }
  if (kind.resource.plural == "pods" && pod_quota_) {
    if (const std::string why = WhyOverQuota(object, All(kube::kPods), *pod_quota_); !why.empty()) {
      return Refusal(403, "Forbidden",
                     fmt::format("pods \"{}\" is forbidden: {}", TextAt(meta, {"name"}), why));
    }
  }
  for (const char* const field : kOwnFields) meta.erase(field);
  meta["name"] = name;
  if (!key.ns.empty()) meta["namespace"] = key.ns;
  meta["uid"] = NewUid(random_);
  meta["creationTimestamp"] = TimeText(later_.now());
  if (kind.has_generation) meta["generation"] = 1;
  // Nodes tell their status when they come; of others it is written later.
  if (kind.has_status && kind.resource.plural != "nodes") object.erase("status");
  if (kind.resource.plural == "services" && !object["spec"].contains("clusterIP")) {
    object["spec"]["clusterIP"] =
        fmt::format("10.96.{}.{}", random_.Below(256), random_.Between(1, 254));
  }
  if (meta.contains("ownerReferences")) CollectSoon();  // the owner may be gone already
  return {201, Put(kind, key, std::move(object))};
}

Answer ApiServer::PatchObject(const Request& request) {
  const Target& target = request.target;
  const ObjectPtr live = store_.Find(*target.kind, target.key);
  if (!request.content_type.starts_with("application/merge-patch+json")) {
    return Refusal(
        415, "UnsupportedMediaType",
        "the simulated API server knows only merge patches, not " + request.content_type);
  }
  if (!live) return NotFound(*target.kind, target.key.name);
  Json after = *live;
  after.merge_patch(request.body);
  return Replace(target, *live, std::move(after));
}

Answer ApiServer::Replace(const Target& target, const Json& before, Json after) {
  const Kind& kind = *target.kind;
  const std::string& name = target.key.name;
  DropNulls(after);
  if (const std::string why = Outdated(At(after, {"metadata"}), before); !why.empty()) {
    return Conflict(kind, name, why);
  }
  const Json& old_meta = before.at("metadata");
  if (target.subresource == "status") {
    Json changed = before;
    changed["status"] = At(after, {"status"});
    changed["metadata"]["managedFields"] = At(after, {"metadata", "managedFields"});
    after = std::move(changed);
  } else {
    for (const char* const field : kOwnFields) after["metadata"][field] = At(old_meta, {field});
    if (kind.has_status) after["status"] = At(before, {"status"});
  }
  if (At(after, {"metadata", "managedFields"}).is_null()) {
    after["metadata"]["managedFields"] = At(old_meta, {"managedFields"});
  }
  DropNulls(after);
  if (after == before) return {200, before};  // nothing is written, and nobody hears of it

  if (const std::string why = WhyInvalid(kind, before, after); !why.empty()) {
    return Invalid(kind, name, why);
  }
  if (At(after, {"spec"}) != At(before, {"spec"})) {
    if (kind.has_generation)
      after["metadata"]["generation"] = old_meta.at("generation").get<int>() + 1;
    if (kind.resource.plural == "persistentvolumeclaims" &&
        options_.volumes == ApiServerOptions::Volumes::kStayAsTheyAre) {
      return Refusal(
          403, "Forbidden",
          fmt::format("{} \"{}\" is forbidden: only dynamically provisioned pvc can be "
                      "resized and the storageclass that provisions the pvc must support "
                      "resize",
                      kind.Name(), name));
    }
  }
  if (MayGo(after)) {
    Remove(kind, target.key);
    return {200, std::move(after)};
  }
  return {200, Put(kind, target.key, std::move(after))};
}

Answer ApiServer::DeleteObject(const Request& request) {
  const Target& target = request.target;
  const Kind& kind = *target.kind;
  const ObjectPtr live = store_.Find(kind, target.key);
  if (!live) return NotFound(kind, target.key.name);
  const std::string why = Outdated(At(request.body, {"preconditions"}), *live);
  if (!why.empty()) return Conflict(kind, target.key.name, why);
  std::string policy = TextAt(request.body, {"propagationPolicy"});
  if (policy.empty()) policy = target.Query("propagationPolicy");
  if (policy == "Foreground") {
    return BadRequest("the simulated API server does not delete in the foreground");
  }

  // The containers of a pod that runs somewhere have time to end.
  int grace = 0;
  if (kind.resource.plural == "pods" && !TextAt(*live, {"spec", "nodeName"}).empty()) {
    const Json& asked = At(request.body, {"gracePeriodSeconds"});
    const Json& own = At(*live, {"spec", "terminationGracePeriodSeconds"});
    grace = asked.is_number() ? asked.get<int>() : own.is_number() ? own.get<int>() : 30;
  }
  Json object = *live;
  Json& meta = object["metadata"];
  if (!IsDeleting(*live)) {
    if (policy == "Orphan") meta["finalizers"].push_back(kOrphan);
    if (kind.has_generation) meta["generation"] = meta["generation"].get<int>() + 1;
  } else if (At(meta, {"deletionGracePeriodSeconds"}) <= grace) {
    return {200, *live};
  }
  meta["deletionTimestamp"] = TimeText(later_.now() + seconds(grace));
  meta["deletionGracePeriodSeconds"] = grace;
  if (MayGo(object)) {
    Remove(kind, target.key);
    return {200,
            {{"kind", "Status"},
             {"apiVersion", "v1"},
             {"metadata", Json::object()},
             {"status", "Success"},
             {"details",
              {{"name", target.key.name}, {"kind", kind.resource.plural}, {"uid", meta["uid"]}}}}};
  }
  if (policy == "Orphan") CollectSoon();
  return {200, Put(kind, target.key, std::move(object))};
}

const Json& ApiServer::Put(const Kind& kind, const ObjectKey& key, Json object) {
  const Change& change = store_.Put(kind, key, std::move(object));
  const Json& now = *change.after;
  Tell(change);
  return now;
}

void ApiServer::Remove(const Kind& kind, const ObjectKey& key) {
  Tell(store_.Remove(kind, key));
  CollectSoon();
}

void ApiServer::Tell(const Change& change) {
  for (Listener* const listener : listeners_) listener->OnChange(change);
}

void ApiServer::CollectSoon() {
  if (std::exchange(collecting_, true)) return;
  later_.In(options_.collect_after, [this] {
    collecting_ = false;
    if (up_) Collect();  // Start comes back to it
  });
}

void ApiServer::Collect() {
  struct Owner {
    const Kind* kind;
    ObjectKey key;
    bool lets_go;  // its dependents shall outlive it
  };
  std::map<std::string, Owner> owners;  // by UID
  for (const Kind& kind : AllKinds()) {
    for (const auto& [key, object] : store_.All(kind)) {
      const Json& finalizers = At(*object, {"metadata", "finalizers"});
      const bool lets_go =
          std::find(finalizers.begin(), finalizers.end(), kOrphan) != finalizers.end();
      owners[TextAt(*object, {"metadata", "uid"})] = {&kind, key, lets_go};
    }
  }
  for (const Kind& kind : AllKinds()) {
    const Objects objects = store_.All(kind);  // a copy: they change on the way
    for (const auto& [key, object] : objects) {
      const Json& references = At(*object, {"metadata", "ownerReferences"});
      Json kept = Json::array();
      bool let_go = false;
      for (const Json& reference : references) {
        const auto owner = owners.find(TextAt(reference, {"uid"}));
        if (owner == owners.end()) continue;
        if (owner->second.lets_go) {
          let_go = true;
        } else {
          kept.push_back(reference);
        }
      }
      if (kept.size() == references.size() || IsDeleting(*object)) continue;
      if (kept.empty() && !let_go) {
        (void)Delete(kind.resource, key);
      } else {
        if (kept.empty()) kept = nullptr;
        (void)Patch(kind.resource, key, {{"metadata", {{"ownerReferences", kept}}}});
      }
    }
  }
  for (const auto& [uid, owner] : owners) {
    if (!owner.lets_go) continue;
    Json finalizers = At(*store_.Find(*owner.kind, owner.key), {"metadata", "finalizers"});
    finalizers.erase(std::find(finalizers.begin(), finalizers.end(), kOrphan));
    (void)Patch(owner.kind->resource, owner.key, {{"metadata", {{"finalizers", finalizers}}}});
  }
}

void ApiServer::Stop() {
  up_ = false;
  for (Listener* const listener : listeners_) listener->OnStop();
}

void ApiServer::Start() {
  up_ = true;
  CollectSoon();
  for (Listener* const listener : listeners_) listener->OnStart();
}

void ApiServer::Restore(Store backup, Revisions revisions) {
  Stop();
  constexpr std::uint64_t leap = 1'000'000;
  backup.SkipTo(revisions == Revisions::kGoOn ? store_.revision() + leap : backup.revision());
  store_ = std::move(backup);
  Start();
}

std::string ApiServer::TimeText(SteadyTime when) const {
  return kube::TimeText(kStartOfTime +
                        std::chrono::floor<std::chrono::microseconds>(when.time_since_epoch()));
}

}  // namespace etalon::sim
