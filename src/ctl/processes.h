// The processes of a collection, and what they last reported.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "etalon/v1/admin.pb.h"
#include "etalon/v1/router.pb.h"

namespace etalon::ctl {

struct Process {
  std::string name;
  std::string address;
  bool running = true;     // false if the platform knows that it cannot respond
  std::string error = {};  // why its port cannot be forwarded, or the TLS or login failure
  bool rejected = false;   // it is reachable, but has rejected the login
};

struct Replica : Process {
  std::string shard;
  std::optional<v1::InfoResponse> info = {};  // absent if it does not respond
};

struct Router : Process {
  std::optional<v1::RouterInfoResponse> info = {};
};

struct Processes {
  std::vector<Replica> replicas;
  std::vector<Router> routers;
};

}  // namespace etalon::ctl
