#include "rpc/methods.h"

namespace etalon::rpc {

const Methods::Taker* Methods::Find(const std::string& method) const {
  const auto found = takers_.find(method);
  return found == takers_.end() ? nullptr : &found->second;
}

std::set<std::string> Methods::Services() const {
  std::set<std::string> services;
  for (const auto& [method, taker] : takers_) {
    services.insert(method.substr(1, method.rfind('/') - 1));
  }
  return services;
}

}  // namespace etalon::rpc
