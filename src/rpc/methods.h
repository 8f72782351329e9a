// What a server answers: the methods of its services, by name.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "rpc/server_call.h"

namespace etalon::rpc {

class Methods {
 public:
  // Takes a call over, on the loop.
  using Taker = std::function<void(std::unique_ptr<ServerCall::Incoming> call)>;

  // `method`: "/etalon.v1.Storage/Pipe".
  void Add(const std::string& method, Taker taker) { takers_[method] = std::move(taker); }

  // Null: there is no such method.
  const Taker* Find(const std::string& method) const;
  std::set<std::string> Services() const;  // "etalon.v1.Storage"

 private:
  std::map<std::string, Taker> takers_;
};

// A service adds its methods to those of the server that it is started with, and outlives it.
class Service {
 public:
  virtual ~Service() = default;
  virtual void AddTo(Methods* methods) = 0;
};

}  // namespace etalon::rpc
