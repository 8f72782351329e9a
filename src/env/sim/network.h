// The network between simulated nodes: late, lossy, doubled, reordered, cut, clogged, reset.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/random.h"
#include "env/sim/events.h"
#include "env/transport.h"

namespace etalon::sim {

struct NetworkOptions {
  Duration latency_min = std::chrono::microseconds(100);
  Duration latency_max = std::chrono::milliseconds(1);
  // The tail: that share of messages takes up to slow_max.
  std::uint32_t slow_permille = 5;
  Duration slow_max = std::chrono::milliseconds(40);
  std::uint32_t loss_permille = 0;
  std::uint32_t duplicate_permille = 0;
  // Of the doubles, that share is forgotten somewhere and comes up to late_max after the slowest,
  // when nobody thinks of it any more: after elections, restarts and whole transfers.
  std::uint32_t late_permille = 250;
  Duration late_max = std::chrono::seconds(15);
  // False: messages of one sender, receiver and lane arrive in their order, as on a stream.
  bool reorder = true;
  // Bytes under way from one sender to one receiver, per lane.
  std::array<std::uint64_t, 2> lane_bytes = {8u << 20, 16u << 20};
};

class Network {
 public:
  using Receiver = std::function<void(const NodeName& from, Lane lane, std::string bytes)>;

  Network(Events& events, Random random) : events_(events), random_(random) {}

  NetworkOptions& options() { return options_; }

  // What is under way when a cut begins is lost too.
  void CutOneWay(const NodeName& from, const NodeName& to) { LinkOf(from, to).cut = true; }
  void Cut(const NodeName& a, const NodeName& b);
  void Heal(const NodeName& a, const NodeName& b);
  // Cuts the node from all others, or lets it back (pair cuts stay).
  void Isolate(const NodeName& node);
  void Join(const NodeName& node);
  // The node is heard and hears nobody; the other way round.
  void Deafen(const NodeName& node) { nodes_[NumberOf(node)].deaf = true; }
  void Mute(const NodeName& node) { nodes_[NumberOf(node)].mute = true; }
  // For that long next to nothing gets through one way; then all that waited does.
  void Clog(const NodeName& from, const NodeName& to, std::uint64_t bytes_per_second,
            Duration duration);
  // The connection between the two breaks: what is under way between them is lost, and those who
  // watch for it hear so. The next message begins another one.
  void Reset(const NodeName& a, const NodeName& b);
  void HealAll();
  // A stream that does not break: what goes from it or to it is never lost nor doubled, only late.
  void SetReliable(const NodeName& node) { nodes_[NumberOf(node)].reliable = true; }

  // Used by SimWorld and SimTransport.
  void Register(const NodeName& node, Events::Owner owner) { nodes_[NumberOf(node)].owner = owner; }
  void SetReceiver(const NodeName& node, Receiver receiver);
  // `node` hears when a process that it sent to has ended, as it would from a broken connection: at
  // once, or when the machine is up again. What it sent and has no answer to is lost. It does not
  // hear it when the way between them is cut just then.
  using EndWatcher = std::function<void(const NodeName& peer)>;
  void SetEndWatcher(const NodeName& node, EndWatcher watcher) {
    nodes_[NumberOf(node)].end_watcher = std::move(watcher);
  }
  // The node is down: its receiver goes, and so does what is under way to it. `told`: somebody is
  // left at its address who says so.
  void Down(const NodeName& node, bool told);
  std::size_t NumberOf(const NodeName& node);
  SendResult Send(std::size_t from, const NodeName& to, Lane lane, std::string bytes);

  std::uint64_t sent() const { return sent_; }
  std::uint64_t delivered() const { return delivered_; }

 private:
  // From one node to another.
  struct Link {
    bool cut = false;
    bool used = false;             // since the receiver's present life began
    std::uint64_t connection = 0;  // what was sent over an earlier one is lost
    SteadyTime clogged_until;
    std::uint64_t bytes_per_second = 0;        // while it is clogged
    SteadyTime free_at;                        // the same: when all that waits is through
    std::array<std::uint64_t, 2> under_way{};  // bytes, per lane
    std::array<SteadyTime, 2> last_arrival{};
  };
  struct Node {
    NodeName name;
    Events::Owner owner = 0;  // 0: not in the world yet
    std::shared_ptr<Receiver> receiver;
    EndWatcher end_watcher;
    bool deaf = false;
    bool mute = false;
    bool reliable = false;
    std::vector<Link> to;  // by the receiver's number, as far as any was needed
  };
  struct Way {
    std::size_t from;
    std::size_t to;
    Lane lane;
  };

  Link& LinkOf(std::size_t from, std::size_t to);
  Link& LinkOf(const NodeName& from, const NodeName& to) {
    return LinkOf(NumberOf(from), NumberOf(to));
  }
  bool Blocked(std::size_t from, std::size_t to);
  void TellEnd(std::size_t node, std::size_t peer);
  void Double(const Way& way, const std::string& bytes);
  void Carry(const Way& way, std::string bytes, bool lost);
  void Arrive(const Way& way, std::string bytes);

  Events& events_;
  Random random_;
  NetworkOptions options_;
  std::unordered_map<NodeName, std::size_t> numbers_;
  std::deque<Node> nodes_;  // by number
  std::uint64_t sent_ = 0;
  std::uint64_t delivered_ = 0;
};

class SimTransport final : public Transport {
 public:
  SimTransport(Network& network, const NodeName& self)
      : network_(network), self_(network.NumberOf(self)) {}
  SendResult Send(const NodeName& to, Lane lane, std::string bytes) override {
    return network_.Send(self_, to, lane, std::move(bytes));
  }
  void SetAddress(const NodeName&, std::string_view) override {
  }  // every node of the world is reachable by name

 private:
  Network& network_;
  const std::size_t self_;
};

}  // namespace etalon::sim
