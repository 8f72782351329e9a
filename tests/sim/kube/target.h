// What the path of a request names.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/kube/kinds.h"

namespace etalon::sim {

struct Target {
  const Kind* kind = nullptr;
  ObjectKey key;  // without a name: all of the kind, in the namespace if there is one
  std::string subresource;
  std::map<std::string, std::string> query;

  // Empty if it is not asked for.
  const std::string& Query(const std::string& name) const;
};

// "/apis/apps/v1/namespaces/shop/statefulsets/orders-shard-0/status?fieldManager=x"; nothing if the
// server has no such thing.
std::optional<Target> ParseTarget(std::string_view path);

// "app=web,tier in (a,b),!old": every term holds.
class Selector {
 public:
  // Nothing if it cannot be read.
  static std::optional<Selector> Parse(std::string_view text);
  bool Matches(const Json& object) const;

 private:
  struct Term {
    std::string label;
    std::optional<std::set<std::string>> values;  // nothing: any
    bool wanted;                                  // or else it must not be so
  };
  std::vector<Term> terms_;
};

}  // namespace etalon::sim
