#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "bench/peers/peer_process.h"
#include "bench/peers/peers.h"
#include "bench/peers/resp_channel.h"

namespace etalon::bench {
namespace {

constexpr int kKvrocksPort = 17300;

class Kvrocks final : public System {
 public:
  explicit Kvrocks(const SystemSpec& spec) : spec_(spec), processes_(spec.launcher) {}

  Status Start(const std::string& program) {
    const std::string name = "kvrocks";
    // A worker blocks while it reads, and the kernel assigns connections to workers at random. The
    // maximum number of workers lets nearly all of 64 callers read at once; the default is 8.
    std::map<std::string, std::string> settings = {{"bind", "127.0.0.1"},
                                                   {"port", std::to_string(kKvrocksPort)},
                                                   {"dir", processes_.DirOf(name)},
                                                   {"log-dir", "stdout"},
                                                   {"workers", "256"},
                                                   {"rocksdb.write_options.sync", "yes"}};
    // By default it archives its log for replicas, which would double the disk space.
    settings["rocksdb.wal_ttl_seconds"] = settings["rocksdb.wal_size_limit_mb"] = "0";
    if (spec_.memory_bytes != 0) {
      // Kvrocks does not read the cgroup's limit, and its default cache is 4 GiB.
      const std::uint64_t mebibytes = spec_.memory_bytes >> 20;
      settings["rocksdb.block_cache_size"] = std::to_string(mebibytes * 3 / 8);
      settings["rocksdb.write_buffer_size"] = std::to_string(mebibytes / 16);
      settings["rocksdb.max_write_buffer_number"] = "2";
    }
    std::vector<std::string> command = {program};
    for (const auto& [key, value] : settings) command.insert(command.end(), {"--" + key, value});
    ETALON_RETURN_IF_ERROR(processes_.StartStorage(name, std::move(command)));
    Lines control(ParseResp);
    const Status ready = AwaitPeer("kvrocks responds", std::chrono::seconds(60), [&] {
      const auto line = control.Connect(kKvrocksPort);
      return line.ok() &&
             control.Ask(*line, RespCommand({"PING"}), 0, std::chrono::seconds(10)).ok();
    });
    return ready.Annotate(processes_.LastWords(name));
  }

  const SystemSpec& spec() const override { return spec_; }
  const std::string& dir() const override { return processes_.dir(); }
  std::map<std::string, int> Processes() const override { return processes_.pids(); }

  Status Aim(DriverOptions* driver) const override {
    SlotPorts ports;
    ports.fill(kKvrocksPort);
    AimAtResp(ports, driver);
    // Kvrocks executes the commands of one connection one after the other.
    driver->connection_per_caller = true;
    return OkStatus();
  }

  Result<Moves> Reshard(int /*shards*/, Duration /*limit*/) override {
    return InvalidArgument("Kvrocks is measured without resharding");
  }

 private:
  const SystemSpec spec_;
  PeerProcesses processes_;
};

}  // namespace

Result<std::unique_ptr<System>> StartKvrocks(const SystemSpec& spec) {
  if (spec.shards != 1) return InvalidArgument("Kvrocks is measured with one shard");
  ETALON_ASSIGN_OR_RETURN(const std::string program,
                          PeerProcesses::FindProgram("kvrocks", "run bench/install-peers"));
  auto out = std::make_unique<Kvrocks>(spec);
  ETALON_RETURN_IF_ERROR(out->Start(program));
  return std::unique_ptr<System>(std::move(out));
}

}  // namespace etalon::bench
