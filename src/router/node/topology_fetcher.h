// Requests newer topologies from the storages, at a limited rate. Requires a loaded topology.
#pragma once

#include <cstddef>
#include <cstdint>

#include "env/env.h"
#include "router/node/health.h"
#include "router/node/sender.h"
#include "router/node/topology.h"

namespace etalon::router {

class TopologyFetcher {
 public:
  TopologyFetcher(Env& env, const LoadedTopology& topology, Sender& sender)
      : env_(env), topology_(topology), sender_(sender) {}

  // A storage has reported its version. If that is newer, it is fetched from there.
  void NoteTopologyVersion(const NodeName& from, std::uint64_t version);
  // Fetches from the next replica that is not down.
  void AskTopology(const Health& health);

  std::uint64_t newer_topology() const { return newer_topology_; }
  // When the loaded version fell behind newer_topology(), if it is behind.
  SteadyTime newer_since() const { return newer_since_; }

 private:
  SteadyTime now() const { return env_.clock.Now(); }
  void FetchFrom(const NodeName& replica);

  Env& env_;
  const LoadedTopology& topology_;
  Sender& sender_;
  std::uint64_t newer_topology_ = 0;  // highest version that a storage named
  SteadyTime newer_since_;
  SteadyTime next_fetch_ = SteadyTime::min();
  std::size_t fetch_turn_ = 0;
};

}  // namespace etalon::router
