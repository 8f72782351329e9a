#include "sim/kube/store.h"

#include <algorithm>
#include <utility>

namespace etalon::sim {

const Objects& Store::All(const Kind& kind) const {
  static const Objects none;
  const auto it = objects_.find(&kind);
  return it == objects_.end() ? none : it->second;
}

ObjectPtr Store::Find(const Kind& kind, const ObjectKey& key) const {
  const Objects& all = All(kind);
  const auto it = all.find(key);
  return it == all.end() ? nullptr : it->second;
}

std::optional<Objects> Store::AllAt(const Kind& kind, std::uint64_t revision) const {
  if (!Remembers(revision)) return std::nullopt;
  Objects objects = All(kind);
  for (auto change = history_.rbegin(); change != history_.rend(); ++change) {
    if (change->revision <= revision) break;
    if (change->kind != &kind) continue;
    if (change->before) {
      objects[change->key] = change->before;
    } else {
      objects.erase(change->key);
    }
  }
  return objects;
}

const Change& Store::Put(const Kind& kind, const ObjectKey& key, Json object) {
  object["metadata"]["resourceVersion"] = std::to_string(revision_ + 1);
  ObjectPtr& place = objects_[&kind][key];
  ObjectPtr before = std::exchange(place, std::make_shared<const Json>(std::move(object)));
  return Add({++revision_, &kind, key, std::move(before), place});
}

const Change& Store::Remove(const Kind& kind, const ObjectKey& key) {
  const auto node = objects_[&kind].extract(key);
  return Add({++revision_, &kind, key, node.mapped(), nullptr});
}

const Change& Store::Add(Change change) {
  history_.push_back(std::move(change));
  Forget(std::max<std::size_t>(most_, 1));
  return history_.back();
}

void Store::Forget(std::size_t keep) {
  while (history_.size() > keep) {
    forgotten_ = history_.front().revision;
    history_.pop_front();
  }
}

void Store::SkipTo(std::uint64_t revision) {
  history_.clear();
  revision_ = forgotten_ = std::max(revision, revision_);
}

}  // namespace etalon::sim
