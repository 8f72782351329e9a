// All MapCalls that are under way: one MapMachine each, driven here.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "router/call/map_call.h"
#include "router/node/alarms.h"
#include "router/node/clients.h"
#include "router/node/host.h"
#include "router/node/slow_call_log.h"

namespace etalon::router {

struct MapsOptions {
  MapOptions map;
  Duration default_timeout = std::chrono::seconds(10);
  std::size_t max_running = 64;
  std::uint64_t total_bytes = 256u << 20;  // of arguments and results, for all that are running
};

class Maps {
 public:
  Maps(MapsOptions options, Host& host, Clients& clients, SlowCallLog& slow)
      : options_(options), host_(host), clients_(clients), slow_(slow) {}

  // `buckets` are sorted, different, of `level`, and within the table. RESOURCE_EXHAUSTED over the
  // bound of running ones or of their bytes.
  Status Admit(SteadyTime now, const NodeName& client, std::uint64_t request,
               v1::MapCallRequest call, std::vector<std::uint32_t> buckets, std::uint8_t level,
               std::uint8_t table_level, std::uint32_t bucket_count);
  void OnReply(SteadyTime now, const NodeName& from, const v1::MapRunReply& reply,
               std::uint8_t table_level);
  // What is out at `peer` will not be answered.
  void OnPeerLost(SteadyTime now, const NodeName& peer, Loss why, std::uint8_t table_level);
  void OnLeader(SteadyTime now, ShardUid shard, const NodeName& leader);
  void OnWake(SteadyTime now, std::uint8_t table_level);
  // Ends every call that writes with `why`.
  void DropWrites(SteadyTime now, const Status& why);
  SteadyTime wake() const { return alarms_.next(); }
  std::size_t size() const { return maps_.size(); }
  std::uint64_t bytes() const { return bytes_; }

 private:
  using Number = std::uint64_t;
  struct Running {
    NodeName client;
    std::uint64_t request;
    SteadyTime deadline;
    std::uint64_t bytes;  // counted for it
    MapMachine machine;
    bool writes = false;
    IdLifetime id = {};
    std::string user = {};
    MapTrace trace = {};
    bool in_doubt = false;  // A run may have been executed without its results arriving.
    std::map<ShardUid, SteadyTime> waiting_since = {};  // For the next result of each shard.
  };
  struct Out {
    Number number;
    std::uint64_t ticket;
    NodeName to;
    ShardUid shard;
    SteadyTime sent;
    SteadyTime until;
  };

  bool TakeHints(const Out& out, const v1::MapRunReply& reply);
  void Perform(SteadyTime now, Number number, MapMachine::Output output, std::uint8_t level);
  void Finish(SteadyTime now, Number number, v1::MapCallResponse result);
  void Abort(SteadyTime now, Number number, const Status& why);
  // If most calls wait for shards that have served none for seconds, ends the newest of them.
  bool EvictBlocked(SteadyTime now);

  const MapsOptions options_;
  Host& host_;
  Clients& clients_;
  SlowCallLog& slow_;
  Number last_ = 0;
  std::uint64_t last_run_ = 0;
  std::map<Number, std::unique_ptr<Running>> maps_;
  std::map<std::uint64_t, Out> out_;  // by run ID
  std::uint64_t bytes_ = 0;
  Alarms<Number> alarms_;
};

}  // namespace etalon::router
