#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <sstream>

#include "bench/peers/peer_process.h"
#include "bench/peers/peers.h"
#include "bench/peers/resp.h"
#include "bench/peers/resp_channel.h"

namespace etalon::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using std::chrono::seconds;

// Each node's bus is 10,000 higher: both below the ports that the system gives to clients.
constexpr int kFirstRedisPort = 17200;

// What differs between Redis and Valkey.
struct Flavor {
  std::string server, cli;
  std::vector<std::string> rebalance_flags;
};

class Redis final : public System {
 public:
  Redis(const SystemSpec& spec, Flavor flavor)
      : spec_(spec), flavor_(std::move(flavor)), processes_(spec.launcher) {}

  Status Start() {
    const auto shards = static_cast<std::uint32_t>(spec_.shards);
    for (std::uint32_t i = 0; i < shards; ++i) {
      const std::uint32_t first = kRedisSlots * i / shards, end = kRedisSlots * (i + 1) / shards;
      const int port = kFirstRedisPort + static_cast<int>(i);
      for (std::uint32_t slot = first; slot < end; ++slot) ports_[slot] = port;
      ETALON_RETURN_IF_ERROR(StartServer(port));
      ETALON_RETURN_IF_ERROR(
          Ask(port, {"CLUSTER", "ADDSLOTSRANGE", std::to_string(first), std::to_string(end - 1)})
              .status());
      ETALON_RETURN_IF_ERROR(
          Ask(port, {"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)}).status());
      if (i == 0) continue;
      ETALON_RETURN_IF_ERROR(
          Ask(port, {"CLUSTER", "MEET", "127.0.0.1", std::to_string(kFirstRedisPort)}).status());
    }
    ETALON_RETURN_IF_ERROR(AwaitAgreement());
    return AttachReplicas(0);
  }

  const SystemSpec& spec() const override { return spec_; }

  const std::string& dir() const override { return processes_.dir(); }

  Status Aim(DriverOptions* driver) const override {
    AimAtResp(ports_, driver);
    return OkStatus();
  }

  std::map<std::string, int> Processes() const override { return processes_.pids(); }

  Result<Moves> Reshard(int shards, Duration limit) override {
    if (shards <= spec_.shards || shards > kMostShards)
      return InvalidArgument("Redis is measured with more shards only, and 16 at most");
    const int before = spec_.shards;
    const std::string first = fmt::format("127.0.0.1:{}", kFirstRedisPort);
    const auto begin = SteadyClock::now();
    for (; spec_.shards < shards; ++spec_.shards) {
      const int port = kFirstRedisPort + spec_.shards;
      ETALON_RETURN_IF_ERROR(StartServer(port));
      ETALON_RETURN_IF_ERROR(processes_.Run(
          "add-node",
          {flavor_.cli, "--cluster", "add-node", fmt::format("127.0.0.1:{}", port), first},
          seconds(60)));
    }
    ETALON_RETURN_IF_ERROR(AwaitAgreement());
    // Attaching replicas mostly waits for gossip, so it does not count as part of the move.
    const auto attach_begin = SteadyClock::now();
    ETALON_RETURN_IF_ERROR(AttachReplicas(before));
    const auto attaching = SteadyClock::now() - attach_begin;
    std::vector<std::string> rebalance = {flavor_.cli, "--cluster", "rebalance", first};
    rebalance.insert(rebalance.end(), flavor_.rebalance_flags.begin(),
                     flavor_.rebalance_flags.end());
    ETALON_RETURN_IF_ERROR(processes_.Run("rebalance", std::move(rebalance), limit));
    Moves moves;
    moves.seconds = std::chrono::duration<double>(SteadyClock::now() - begin - attaching).count();
    moves.of = kRedisSlots;
    for (int i = before; i < shards; ++i) {
      ETALON_ASSIGN_OR_RETURN(const std::uint64_t slots, SlotsOf(kFirstRedisPort + i));
      moves.buckets += slots;
    }
    // The result is valid only if replication survived the move.
    ETALON_RETURN_IF_ERROR(AwaitReplicas());
    return moves;
  }

 private:
  Status StartServer(int port) {
    const std::string name = fmt::format("redis-{}", port - kFirstRedisPort);
    std::vector<std::string> command({flavor_.server, "--port", std::to_string(port), "--bind",
                                      "127.0.0.1", "--dir", processes_.DirOf(name),
                                      "--cluster-enabled", "yes", "--cluster-node-timeout", "5000",
                                      "--appendonly", "yes", "--appendfsync", "always", "--save",
                                      "", "--auto-aof-rewrite-percentage", "0"});
    if (spec_.replicas > 1) {
      // Replicas attach at once, keep their role and master, and are not dropped for lagging.
      command.insert(command.end(),
                     {"--repl-diskless-sync-delay", "0", "--cluster-replica-no-failover", "yes",
                      "--cluster-allow-replica-migration", "no", "--client-output-buffer-limit",
                      "replica", "0", "0", "0"});
    }
    ETALON_RETURN_IF_ERROR(processes_.StartStorage(name, std::move(command)));
    nodes_.push_back(port);
    return AwaitPeer(name + " answers", seconds(20), [&] { return Ask(port, {"PING"}).ok(); });
  }

  // Starts the replicas of the masters from `first_shard` on.
  Status AttachReplicas(int first_shard) {
    for (int shard = first_shard; shard < spec_.shards; ++shard) {
      const int master = kFirstRedisPort + shard;
      for (int replica = 1; replica < spec_.replicas; ++replica) {
        ETALON_RETURN_IF_ERROR(StartReplica(master + replica * kMostShards, master));
      }
    }
    ETALON_RETURN_IF_ERROR(AwaitAgreement());
    return AwaitReplicas();
  }

  Status StartReplica(int port, int master) {
    ETALON_ASSIGN_OR_RETURN(const std::string id, Ask(master, {"CLUSTER", "MYID"}));
    ETALON_RETURN_IF_ERROR(StartServer(port));
    // Meeting every node is faster than gossip.
    for (const int other : nodes_) {
      if (other == port) continue;
      ETALON_RETURN_IF_ERROR(
          Ask(port, {"CLUSTER", "MEET", "127.0.0.1", std::to_string(other)}).status());
    }
    return AwaitPeer("a replica knows its master", seconds(60), [&] {
      return Ask(port, {"CLUSTER", "REPLICATE", id}).ok();
    });
  }

  Status AwaitReplicas() {
    return AwaitPeer("the replicas are attached", seconds(60), [this] {
      for (int i = 0; i < spec_.shards; ++i) {
        const int online =
            CountInReply(kFirstRedisPort + i, {"INFO", "replication"}, "state=online");
        if (online != spec_.replicas - 1) return false;
      }
      return true;
    });
  }

  // The roles matter too: a replica that still passes for an empty master would be given slots.
  Status AwaitAgreement() {
    const int replicas = static_cast<int>(nodes_.size()) - spec_.shards;
    const std::string known = fmt::format("cluster_known_nodes:{}\r", nodes_.size());
    return AwaitPeer("the nodes agree", seconds(60), [&] {
      return std::ranges::all_of(nodes_, [&](int port) {
        return CountInReply(port, {"CLUSTER", "INFO"}, "cluster_state:ok") == 1 &&
               CountInReply(port, {"CLUSTER", "INFO"}, known) == 1 &&
               CountInReply(port, {"CLUSTER", "NODES"}, "slave") == replicas;
      });
    });
  }

  // Returns how often `text` occurs in the reply to `command`, or -1 if the command fails.
  int CountInReply(int port, const std::vector<std::string>& command, const std::string& text) {
    const auto reply = Ask(port, command);
    if (!reply.ok()) return -1;
    int count = 0;
    for (auto at = reply->find(text); at != std::string::npos; at = reply->find(text, at + 1))
      ++count;
    return count;
  }

  // A node's own line of CLUSTER NODES ends with its slots: "0-100 200 [201->-...]".
  Result<std::uint64_t> SlotsOf(int port) {
    ETALON_ASSIGN_OR_RETURN(const std::string nodes, Ask(port, {"CLUSTER", "NODES"}));
    std::istringstream line(nodes.substr(nodes.rfind('\n', nodes.find("myself")) + 1));
    std::string field;
    for (int i = 0; i < 8; ++i) line >> field;
    std::uint64_t slots = 0;
    while (line.peek() == ' ' && line >> field && field.front() != '[') {
      const std::size_t dash = field.find('-');
      const int low = std::stoi(field);
      slots += dash == std::string::npos ? 1 : std::stoi(field.substr(dash + 1)) - low + 1;
    }
    return slots;
  }

  Result<std::string> Ask(int port, const std::vector<std::string>& words) {
    if (!lines_.contains(port)) {
      ETALON_ASSIGN_OR_RETURN(lines_[port], control_.Connect(port));
    }
    return control_.Ask(lines_.at(port),
                        RespCommand(std::vector<std::string_view>(words.begin(), words.end())), 0,
                        seconds(10));
  }

  SystemSpec spec_;
  const Flavor flavor_;
  SlotPorts ports_{};       // as at the start
  std::vector<int> nodes_;  // The ports of all masters and replicas.
  PeerProcesses processes_;
  Lines control_{ParseResp};
  std::map<int, std::size_t> lines_;  // of control_, by port
};

Result<std::unique_ptr<System>> StartCluster(const SystemSpec& spec, const std::string& name,
                                             const std::string& source,
                                             std::vector<std::string> rebalance_flags) {
  if (spec.shards > kMostShards)
    return InvalidArgument(name + " is measured with 16 shards at most");
  ETALON_ASSIGN_OR_RETURN(std::string server, PeerProcesses::FindProgram(name + "-server", source));
  ETALON_ASSIGN_OR_RETURN(std::string cli, PeerProcesses::FindProgram(name + "-cli", source));
  auto out = std::make_unique<Redis>(
      spec, Flavor{std::move(server), std::move(cli), std::move(rebalance_flags)});
  ETALON_RETURN_IF_ERROR(out->Start());
  return std::unique_ptr<System>(std::move(out));
}

}  // namespace

Result<std::unique_ptr<System>> StartRedis(const SystemSpec& spec) {
  // The faster of the two lengths that were tried of its pipeline: 10, the default, and 100.
  return StartCluster(spec, "redis", "Debian's package redis-server",
                      {"--cluster-use-empty-masters", "--cluster-pipeline", "100"});
}

Result<std::unique_ptr<System>> StartValkey(const SystemSpec& spec) {
  return StartCluster(spec, "valkey", "run bench/install-peers",
                      {"--cluster-use-empty-primaries", "--cluster-use-atomic-slot-migration"});
}

}  // namespace etalon::bench
