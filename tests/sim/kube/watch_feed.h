// The lines of one watch, read from the server's history.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/kube/store.h"
#include "sim/kube/target.h"

namespace etalon::sim {

class WatchFeed {
 public:
  // Goes on after the resourceVersion that the target names; without one, or from "0", it begins
  // with all objects as ADDED.
  WatchFeed(const Store& store, Target target, Selector selector);

  // What is new since the last call. An object whose labels come to match is ADDED, one that does
  // not match any more DELETED. When the history does not reach back, an ERROR (410), and it is
  // over().
  std::vector<std::string> Take();
  bool over() const { return over_; }
  std::string Bookmark() const;

 private:
  std::string Line(const char* type, const Json& object, std::uint64_t revision) const;

  const Store& store_;
  const Target target_;
  const Selector selector_;
  std::uint64_t seen_;
  bool from_start_;
  bool over_ = false;
};

}  // namespace etalon::sim
