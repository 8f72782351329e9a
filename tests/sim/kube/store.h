// Objects with one counter of revisions over all of them, and what happened lately: what an API
// server has in etcd and in its watch cache. A copy is a backup.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "sim/kube/kinds.h"

namespace etalon::sim {

using ObjectPtr = std::shared_ptr<const Json>;
using Objects = std::map<ObjectKey, ObjectPtr>;

struct Change {
  std::uint64_t revision;
  const Kind* kind;
  ObjectKey key;
  ObjectPtr before;  // null: it is new
  ObjectPtr after;   // null: it is gone
};

class Store {
 public:
  explicit Store(std::size_t history) : most_(history) {}

  std::uint64_t revision() const { return revision_; }
  const Objects& All(const Kind& kind) const;
  ObjectPtr Find(const Kind& kind, const ObjectKey& key) const;
  // As they were at the revision; nothing if that is forgotten.
  std::optional<Objects> AllAt(const Kind& kind, std::uint64_t revision) const;

  // Writes the next revision into metadata.resourceVersion. The answer is good until the next
  // change.
  const Change& Put(const Kind& kind, const ObjectKey& key, Json object);
  const Change& Remove(const Kind& kind, const ObjectKey& key);

  // Whether all changes after the revision are in the history.
  bool Remembers(std::uint64_t revision) const { return revision >= forgotten_; }
  const std::deque<Change>& history() const { return history_; }
  void Forget(std::size_t keep = 0);
  // Goes on from a higher revision, as if a lot had happened since that nobody remembers.
  void SkipTo(std::uint64_t revision);

 private:
  const Change& Add(Change change);

  std::size_t most_;
  std::uint64_t revision_ = 1;
  std::uint64_t forgotten_ = 1;             // changes up to here
  std::map<const Kind*, Objects> objects_;  // looked up, never walked through
  std::deque<Change> history_;
};

}  // namespace etalon::sim
