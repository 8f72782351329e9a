#include "bench/peers/resp_channel.h"

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "bench/peers/peer_call.h"

namespace etalon::bench {
namespace {

// What a cluster client does: it knows who has which slot, holds a connection to each node, and
// follows redirections.
class RedisChannel final : public Channel {
 public:
  RedisChannel(std::shared_ptr<Lines> lines, const SlotPorts& ports)
      : lines_(std::move(lines)), ports_(ports) {}

  Status Call(v1::ClientCall call, Duration, Done done) override {
    ETALON_ASSIGN_OR_RETURN(const PeerCall flat, ToPeerCall(call));
    std::vector<std::string_view> words = {!flat.write                ? "GET"
                                           : flat.records.size() == 1 ? "SET"
                                                                      : "MSET"};
    for (const auto& [key, value] : flat.records) {
      words.push_back(key);
      if (flat.write) words.push_back(value);
    }
    std::string command = RespCommand(words);
    const std::uint32_t slot = RedisSlot(call.target().string_key());
    int port = 0;
    {
      std::lock_guard lock(mutex_);
      port = ports_[slot];
    }
    return Send(port, std::move(command), std::move(done));
  }
  bool Stop(Duration limit) override { return lines_->AwaitQuiet(limit); }

 private:
  Status Send(int port, std::string command, Done done) {
    ETALON_ASSIGN_OR_RETURN(const std::size_t line, LineTo(port));
    const std::string_view request = command;
    lines_->Send(
        line, request, 0,
        [this, command = std::move(command), done = std::move(done)](PeerReply reply) mutable {
          Redirection to;
          if (reply.status.ok() || !ParseRedirection(reply.status.message(), &to)) {
            return done(reply.status, std::move(reply.body));
          }
          Follow(to, std::move(command), std::move(done));
        });
    return OkStatus();
  }

  void Follow(const Redirection& to, std::string command, Done done) {
    const auto line = LineTo(to.port);
    if (!line.ok()) return done(line.status(), {});
    if (to.moved) {
      std::lock_guard lock(mutex_);
      ports_[to.slot] = to.port;
    } else {
      lines_->Send(*line, RespCommand({"ASKING"}), 0, [](const PeerReply&) {});
    }
    // The connection is there, so this cannot fail.
    (void)Send(to.port, std::move(command), std::move(done));
  }

  Result<std::size_t> LineTo(int port) {
    std::lock_guard lock(mutex_);
    if (const auto known = line_of_.find(port); known != line_of_.end()) return known->second;
    ETALON_ASSIGN_OR_RETURN(const std::size_t line, lines_->Connect(port));
    line_of_[port] = line;
    return line;
  }

  const std::shared_ptr<Lines> lines_;
  std::mutex mutex_;  // guards what follows
  SlotPorts ports_;
  std::map<int, std::size_t> line_of_;
};

}  // namespace

void AimAtResp(const SlotPorts& ports, DriverOptions* driver) {
  const auto lines = std::make_shared<Lines>(ParseResp);
  driver->connect = [lines, ports](int) { return std::make_unique<RedisChannel>(lines, ports); };
}

}  // namespace etalon::bench
