#include <fmt/format.h>
#include <stdlib.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "bench/load/samples.h"
#include "bench/peers/iproto.h"
#include "bench/peers/peer_call.h"
#include "bench/peers/peer_process.h"
#include "bench/peers/peers.h"

namespace etalon::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using std::chrono::seconds;

constexpr int kFirstVshardPort = 17100;  // The default.

// One connection to the router; the same call as ours, translated.
class VshardChannel final : public Channel {
 public:
  VshardChannel(std::shared_ptr<Lines> lines, int port)
      : lines_(std::move(lines)), connected_(lines_->Connect(port)) {}

  Status Call(v1::ClientCall call, Duration, Done done) override {
    ETALON_RETURN_IF_ERROR(connected_.status());
    std::vector<std::string> arguments = {PackText(call.target().string_key())};
    std::string_view function = "increment";
    if (call.function() != kIncrementFunction) {
      ETALON_ASSIGN_OR_RETURN(const PeerCall flat, ToPeerCall(call));
      std::vector<std::string> texts;
      for (const auto& [key, value] : flat.records) {
        texts.push_back(key);
        if (flat.write) texts.push_back(value);
      }
      arguments.push_back(PackTexts(texts));
      function = flat.write ? "put" : "get";
    }
    const std::uint64_t id = ++last_;
    lines_->Send(*connected_, IprotoCall(id, function, arguments), id,
                 [done = std::move(done)](PeerReply reply) mutable {
                   done(reply.status, std::move(reply.body));
                 });
    return OkStatus();
  }
  bool Stop(Duration limit) override { return lines_->AwaitQuiet(limit); }

 private:
  const std::shared_ptr<Lines> lines_;
  const Result<std::size_t> connected_;
  std::atomic<std::uint64_t> last_{0};
};

class Vshard final : public System {
 public:
  Vshard(const SystemSpec& spec, int workers, std::string program, std::string script)
      : spec_(spec),
        workers_(workers),
        port_(spec.base_port != 0 ? spec.base_port : kFirstVshardPort),
        program_(std::move(program)),
        script_(std::move(script)),
        processes_(spec.launcher) {}

  Status Start() {
    for (int i = 1; i <= spec_.shards; ++i) ETALON_RETURN_IF_ERROR(StartShard(i));
    ETALON_RETURN_IF_ERROR(StartInstance(0));
    ETALON_RETURN_IF_ERROR(Ask(0, "bootstrap").status());
    return AwaitPeer("the router knows all buckets", seconds(60), [this] {
      const auto known = Ask(0, "known");
      return known.ok() && (*known)[0] == true;
    });
  }

  const SystemSpec& spec() const override { return spec_; }

  const std::string& dir() const override { return processes_.dir(); }

  Status Aim(DriverOptions* driver) const override {
    const auto lines = std::make_shared<Lines>(ParseIproto, kIprotoGreeting);
    driver->connect = [lines, port = port_](int) {
      return std::make_unique<VshardChannel>(lines, port);
    };
    return OkStatus();
  }

  std::map<std::string, int> Processes() const override { return processes_.pids(); }

  Result<Moves> Reshard(int shards, Duration limit) override {
    const int before = spec_.shards;
    if (shards <= before || shards > kMostShards)
      return InvalidArgument("VShard is measured with more shards only, and 16 at most");
    spec_.shards = shards;
    for (int i = 1; i <= before; ++i) ETALON_RETURN_IF_ERROR(Ask(i, "forget_moves").status());
    const auto begin = SteadyClock::now();
    for (int i = before + 1; i <= shards; ++i) ETALON_RETURN_IF_ERROR(StartShard(i));
    // The first storage has the rebalancer: it is told last.
    ETALON_RETURN_IF_ERROR(Configure(0));
    for (int i = before; i >= 1; --i) {
      for (int replica = spec_.replicas - 1; replica >= 0; --replica) {
        ETALON_RETURN_IF_ERROR(Configure(InstanceOf(i, replica)));
      }
    }
    ETALON_RETURN_IF_ERROR(
        AwaitPeer("the buckets are balanced", limit, [this] { return Settled(); }));
    Moves moves;
    moves.seconds = std::chrono::duration<double>(SteadyClock::now() - begin).count();
    moves.of = spec_.buckets;
    ETALON_RETURN_IF_ERROR(ReadMoves(&moves));
    // The result is valid only if replication survived the move.
    for (int i = 1; i <= shards; ++i) ETALON_RETURN_IF_ERROR(AwaitReplicas(i));
    return moves;
  }

  Result<std::uint64_t> SumCounters() override {
    std::uint64_t sum = 0;
    for (int i = 1; i <= spec_.shards; ++i) {
      ETALON_ASSIGN_OR_RETURN(const auto part, Ask(i, "sum_counters"));
      sum += part[0].get<std::uint64_t>();
    }
    return sum;
  }

 private:
  // Replica 0 is the master. vshard.lua uses the same numbering.
  static int InstanceOf(int shard, int replica) { return shard + replica * kMostShards; }

  Status StartShard(int shard) {
    for (int replica = 0; replica < spec_.replicas; ++replica) {
      ETALON_RETURN_IF_ERROR(StartInstance(InstanceOf(shard, replica)));
    }
    return AwaitReplicas(shard);
  }

  Status AwaitReplicas(int shard) {
    return AwaitPeer(fmt::format("the replicas of shard {} are attached", shard), seconds(60), [&] {
      const auto attached = Ask(shard, "replicas_attached");
      return attached.ok() && (*attached)[0] == true;
    });
  }

  Status StartInstance(int number) {
    const std::string name = number == 0 ? "router" : fmt::format("storage-{}", number);
    const std::string dir = processes_.DirOf(name);
    // It keeps its files where it stands.
    const std::string command =
        fmt::format("cd '{}' && exec '{}' '{}' {} {} {} {} {} {}", dir, program_, script_, number,
                    port_, spec_.shards, spec_.buckets, workers_, spec_.replicas);
    const std::vector<std::string> shell = {"/bin/sh", "-c", command};
    ETALON_RETURN_IF_ERROR(number == 0 ? processes_.Start(name, shell)
                                       : processes_.StartStorage(name, shell));
    const Status ready = AwaitPeer(name + " is ready", seconds(20), [&] {
      if (!lines_.contains(number)) {
        const auto line = control_.Connect(port_ + number);
        if (line.ok()) lines_[number] = *line;
      }
      return lines_.contains(number) && Ask(number, "ready").ok();
    });
    return ready.Annotate(processes_.LastWords(name));
  }

  Status Configure(int number) {
    return Ask(number, "configure", {PackNumber(static_cast<std::uint32_t>(spec_.shards))})
        .status();
  }

  // What the function returned, as a list.
  Result<nlohmann::json> Ask(int number, std::string_view function,
                             const std::vector<std::string>& arguments = {}) {
    const std::uint64_t id = ++last_;
    ETALON_ASSIGN_OR_RETURN(
        const std::string answer,
        control_.Ask(lines_.at(number), IprotoCall(id, function, arguments), id, seconds(60)));
    auto parsed = nlohmann::json::from_msgpack(answer, true, false);
    if (!parsed.is_array()) return Internal("VShard's answer is no list");
    return parsed;
  }

  // Every storage has its share, within the one per cent that is VShard's default, and no other.
  bool Settled() {
    const double share = static_cast<double>(spec_.buckets) / spec_.shards;
    std::uint64_t sum = 0;
    for (int i = 1; i <= spec_.shards; ++i) {
      const auto held = Ask(i, "held");
      if (!held.ok()) return false;
      const std::uint64_t active = (*held)[0][0], all = (*held)[0][1];
      if (active != all || std::abs(static_cast<double>(active) - share) > 1 + share / 100) {
        return false;
      }
      sum += active;
    }
    return sum == spec_.buckets;
  }

  // A bucket cannot be written from when its source froze it until its target has it.
  Status ReadMoves(Moves* moves) {
    std::map<std::uint64_t, double> frozen;
    std::vector<std::pair<std::uint64_t, double>> active;
    for (int i = 1; i <= spec_.shards; ++i) {
      ETALON_ASSIGN_OR_RETURN(const auto lists, Ask(i, "moves"));
      for (const auto& entry : lists[0][0]) frozen[entry[0]] = entry[1];
      for (const auto& entry : lists[0][1]) active.emplace_back(entry[0], entry[1]);
    }
    Samples samples;
    for (const auto& [bucket, time] : active) {
      const auto begin = frozen.find(bucket);
      if (begin == frozen.end() || begin->second > time) continue;
      ++moves->buckets;
      samples.Add(std::chrono::duration_cast<Duration>(
          std::chrono::duration<double>(time - begin->second)));
    }
    const Percentiles p = samples.Take();
    moves->unwritable = {p.p50 / 1e6, p.p99 / 1e6, p.max / 1e6};
    return OkStatus();
  }

  SystemSpec spec_;
  const int workers_;
  const int port_;  // Of the router. The storages have the next ones.
  const std::string program_, script_;
  PeerProcesses processes_;
  Lines control_{ParseIproto, kIprotoGreeting};
  std::map<int, std::size_t> lines_;  // of control_, by instance
  std::uint64_t last_ = 0;
};

}  // namespace

Result<std::unique_ptr<System>> StartVshard(const SystemSpec& spec, int workers) {
  if (spec.shards > kMostShards)
    return InvalidArgument("VShard is measured with 16 shards at most");
  ETALON_ASSIGN_OR_RETURN(std::string program,
                          PeerProcesses::FindProgram("tarantool", "Debian's package tarantool"));
  const char* source = getenv("VSHARD_SRC");
  if (source == nullptr || !std::filesystem::exists(std::string(source) + "/vshard/init.lua")) {
    return NotFound("VSHARD_SRC names no checkout of https://github.com/tarantool/vshard");
  }
  auto out = std::make_unique<Vshard>(spec, workers, std::move(program), ETALON_VSHARD_SCRIPT);
  ETALON_RETURN_IF_ERROR(out->Start());
  return std::unique_ptr<System>(std::move(out));
}

}  // namespace etalon::bench
