// One kind of objects as the API server has them, kept in memory: listed in pages, then watched,
// and listed again when the watch cannot go on. Readers never see a half-filled store: a new list
// replaces the old one at once.
//
// Threads: everything on the executor. It may be destroyed at any time, by its own callback too.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "kube/api/client.h"
#include "kube/api/json.h"
#include "kube/informer/reflector.h"
#include "kube/objects/objects.h"

namespace etalon::kube {

template <class T>
class Informer final : private Reflector::Store {
 public:
  using Objects = std::map<std::string, T>;  // by name
  // Objects that are asked for together, e.g. "shop/orders" for all pods of one collection. Those
  // of one group are of one namespace.
  using GroupOf = std::function<std::string(const Meta&)>;
  // Something of the group came, changed or went. Once an event; after a new list, once for each
  // group that differs.
  using OnChange = std::function<void(const std::string& group)>;

  Informer(Client& client, const Clock& clock, Executor& executor, Random random,
           ReflectorOptions options, GroupOf group_of, OnChange on_change)
      : group_of_(std::move(group_of)),
        on_change_(std::make_shared<OnChange>(std::move(on_change))),
        reflector_(client, clock, executor, random, std::move(options), *this) {}

  void Start() { reflector_.Start(); }
  // The first list is there. Before, nothing is known: empty is not "none".
  bool synced() const { return reflector_.synced(); }
  // No word from the server for longer than a watch is ever silent: what is here may be old.
  bool stale() const { return reflector_.stale(); }
  std::string failure() const { return reflector_.failure(); }
  // What is here is good until the executor's next task, or the next TakeOver.
  const Objects& In(const std::string& group) const {
    static const Objects kNone;
    const auto found = now_.groups.find(group);
    return found == now_.groups.end() ? kNone : found->second;
  }
  const std::map<std::string, Objects>& groups() const { return now_.groups; }
  const ReflectorCounters& counters() const { return reflector_.counters(); }

  // Own writes: the object as the server returned it from a call is taken over at once, unless the
  // store has a newer one. So whoever wrote reads what it wrote.
  void TakeOver(const nlohmann::json& object) { reflector_.TakeOver(object); }

 private:
  struct Table {
    // Where an object is; both point into `groups`.
    struct Place {
      const std::string* group;
      const T* object;
    };
    struct ByKey {
      using is_transparent = void;
      using Names = std::pair<std::string_view, std::string_view>;
      static Names Of(const Place& place) {
        return {place.object->meta.ns, place.object->meta.name};
      }
      static Names Of(const ObjectKey& key) { return {key.ns, key.name}; }
      template <class Left, class Right>
      bool operator()(const Left& left, const Right& right) const {
        return Of(left) < Of(right);
      }
    };
    std::map<std::string, Objects> groups;  // none of them empty
    std::set<Place, ByKey> places;

    Table() = default;  // moved only: the places of a copy would point into the original
    Table(Table&&) noexcept = default;
    Table& operator=(Table&&) noexcept = default;

    const T* Find(const ObjectKey& key) const {
      const auto found = places.find(key);
      return found == places.end() ? nullptr : found->object;
    }
    // The group it was in, if it was there.
    std::optional<std::string> Remove(const ObjectKey& key) {
      const auto found = places.find(key);
      if (found == places.end()) return {};
      const auto objects = groups.find(*found->group);
      places.erase(found);
      std::string group = objects->first;
      objects->second.erase(key.name);
      if (objects->second.empty()) groups.erase(objects);
      return group;
    }
    std::optional<std::string> Put(const std::string& group, T object) {
      std::optional<std::string> before = Remove(object.meta.key());
      const auto objects = groups.try_emplace(group).first;
      const auto put = objects->second.emplace(object.meta.name, std::move(object)).first;
      places.insert({&objects->first, &put->second});
      return before;
    }
  };

  void Begin() override { next_ = {}; }

  Status Add(const nlohmann::json& object) override {
    Result<T> decoded = Decode<T>(object);
    if (!decoded.ok()) {
      Keep(KeyOf(object));
      return decoded.status();
    }
    const std::string group = group_of_(decoded->meta);
    next_.Put(group, std::move(*decoded));
    return OkStatus();
  }

  void Keep(const ObjectKey& key) override {
    const auto place = now_.places.find(key);
    if (place != now_.places.end()) next_.Put(*place->group, *place->object);
  }

  void Commit() override {
    std::set<std::string> changed;
    AddDifferent(now_, next_, changed);
    AddDifferent(next_, now_, changed);
    now_ = std::exchange(next_, {});
    Tell(changed);
  }

  Status Put(const nlohmann::json& object) override {
    Result<T> decoded = Decode<T>(object);
    if (!decoded.ok()) return decoded.status();
    const T* old = now_.Find(decoded->meta.key());
    if (old != nullptr && old->meta.resource_version == decoded->meta.resource_version) {
      return OkStatus();
    }
    const std::string group = group_of_(decoded->meta);
    std::set<std::string> changed = {group};
    if (auto before = now_.Put(group, std::move(*decoded))) changed.insert(std::move(*before));
    Tell(changed);
    return OkStatus();
  }

  void Remove(const ObjectKey& key) override {
    if (const auto group = now_.Remove(key)) Tell({*group});
  }

  // Groups of `in` with an object that `other` has not, or not as it is.
  static void AddDifferent(const Table& in, const Table& other, std::set<std::string>& changed) {
    for (const auto& [group, objects] : in.groups) {
      const auto others = other.groups.find(group);
      for (const auto& [name, object] : objects) {
        if (others != other.groups.end()) {
          const auto same = others->second.find(name);
          if (same != others->second.end() &&
              same->second.meta.resource_version == object.meta.resource_version) {
            continue;
          }
        }
        changed.insert(group);
        break;
      }
    }
  }

  // The last thing that a function does: whoever is told may destroy the informer.
  void Tell(const std::set<std::string>& groups) {
    const std::shared_ptr<OnChange> on_change = on_change_;
    for (const std::string& group : groups) {
      (*on_change)(group);
      if (on_change.use_count() == 1) return;
    }
  }

  GroupOf group_of_;
  std::shared_ptr<OnChange> on_change_;
  Table now_;
  Table next_;  // of the list under way
  Reflector reflector_;
};

}  // namespace etalon::kube
