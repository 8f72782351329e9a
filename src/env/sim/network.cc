#include "env/sim/network.h"

#include <algorithm>

#include "common/crc32c.h"

namespace etalon::sim {

std::size_t Network::NumberOf(const NodeName& node) {
  const auto [it, unknown] = numbers_.emplace(node, nodes_.size());
  if (unknown) nodes_.emplace_back().name = node;
  return it->second;
}

Network::Link& Network::LinkOf(std::size_t from, std::size_t to) {
  std::vector<Link>& links = nodes_[from].to;
  if (links.size() <= to) links.resize(to + 1);
  return links[to];
}

void Network::SetReceiver(const NodeName& node, Receiver receiver) {
  nodes_[NumberOf(node)].receiver = std::make_shared<Receiver>(std::move(receiver));
}

void Network::Cut(const NodeName& a, const NodeName& b) {
  CutOneWay(a, b);
  CutOneWay(b, a);
}

void Network::Heal(const NodeName& a, const NodeName& b) {
  LinkOf(a, b).cut = false;
  LinkOf(b, a).cut = false;
}

void Network::Isolate(const NodeName& node) {
  Deafen(node);
  Mute(node);
}

void Network::Join(const NodeName& node) {
  Node& joined = nodes_[NumberOf(node)];
  joined.deaf = joined.mute = false;
}

void Network::HealAll() {
  for (Node& node : nodes_) {
    node.deaf = node.mute = false;
    for (Link& link : node.to) {
      link.cut = false;
      link.clogged_until = {};
    }
  }
}

void Network::Clog(const NodeName& from, const NodeName& to, std::uint64_t bytes_per_second,
                   Duration duration) {
  Link& link = LinkOf(from, to);
  link.bytes_per_second = bytes_per_second;
  link.clogged_until = events_.now() + duration;
  link.free_at = events_.now();
}

void Network::Reset(const NodeName& a, const NodeName& b) {
  const std::size_t x = NumberOf(a);
  const std::size_t y = NumberOf(b);
  for (const auto& [from, to] : {std::pair(x, y), std::pair(y, x)}) {
    ++LinkOf(from, to).connection;
    TellEnd(from, to);
  }
}

bool Network::Blocked(std::size_t from, std::size_t to) {
  if (from == to) return false;
  return nodes_[from].mute || nodes_[to].deaf || LinkOf(from, to).cut;
}

void Network::Down(const NodeName& node, bool told) {
  const std::size_t down = NumberOf(node);
  nodes_[down].receiver = nullptr;
  nodes_[down].end_watcher = nullptr;
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    Link& link = LinkOf(other, down);
    if (told && link.used) TellEnd(other, down);
    // The events that would have given the bytes back are gone with the node's life.
    link.used = false;
    link.under_way = {};
    link.last_arrival = {};
  }
}

void Network::TellEnd(std::size_t node, std::size_t peer) {
  if (!nodes_[node].end_watcher) return;
  const SteadyTime when =
      events_.now() + random_.Between(options_.latency_min, options_.latency_max);
  events_.Schedule(when, nodes_[node].owner, EventKind::kMessage, [this, node, peer] {
    if (!nodes_[node].end_watcher || Blocked(peer, node)) return;
    const EndWatcher tell = nodes_[node].end_watcher;
    tell(nodes_[peer].name);
  });
}

SendResult Network::Send(std::size_t from, const NodeName& receiver, Lane lane, std::string bytes) {
  const auto known = numbers_.find(receiver);
  if (known == numbers_.end() || nodes_[known->second].owner == 0) return SendResult::kUnknown;
  const Way way{from, known->second, lane};
  Link& link = LinkOf(from, way.to);
  const auto of_lane = static_cast<std::size_t>(lane);
  if (link.under_way[of_lane] + bytes.size() > options_.lane_bytes[of_lane])
    return SendResult::kFull;
  ++sent_;
  link.used |= lane == Lane::kControl;
  const bool reliable = nodes_[from].reliable || nodes_[way.to].reliable;
  if (!reliable && random_.Chance(options_.duplicate_permille, 1000)) Double(way, bytes);
  const bool lost =
      (!reliable && random_.Chance(options_.loss_permille, 1000)) || Blocked(from, way.to);
  Carry(way, std::move(bytes), lost);
  return SendResult::kQueued;
}

void Network::Double(const Way& way, const std::string& bytes) {
  if (!random_.Chance(options_.late_permille, 1000)) return Carry(way, bytes, false);
  const Duration late = options_.slow_max + random_.Between(Duration::zero(), options_.late_max);
  // The world's own event: it outlives both ends.
  events_.Schedule(events_.now() + late, Events::Owner{0}, EventKind::kMessage,
                   [this, way, bytes] { Carry(way, bytes, false); });
}

void Network::Carry(const Way& way, std::string bytes, bool lost) {
  const SteadyTime now = events_.now();
  Link& link = LinkOf(way.from, way.to);
  const auto lane = static_cast<std::size_t>(way.lane);
  const bool slow = random_.Chance(options_.slow_permille, 1000);
  const Duration latency =
      random_.Between(options_.latency_min, slow ? options_.slow_max : options_.latency_max);
  SteadyTime arrival = now + latency;
  if (now < link.clogged_until) {
    const std::uint64_t micros = bytes.size() * 1'000'000 / link.bytes_per_second;
    link.free_at = std::max(link.free_at, now) + std::chrono::microseconds(micros);
    arrival = std::min(link.free_at, link.clogged_until) + latency;
  }
  if (!options_.reorder)
    arrival = link.last_arrival[lane] = std::max(link.last_arrival[lane], arrival);
  link.under_way[lane] += bytes.size();
  // The event belongs to the receiver: a crash of it drops what is on the way to it.
  events_.Schedule(
      arrival, nodes_[way.to].owner, EventKind::kMessage,
      [this, way, bytes = std::move(bytes), lost, connection = link.connection]() mutable {
        Link& over = LinkOf(way.from, way.to);
        over.under_way[static_cast<std::size_t>(way.lane)] -= bytes.size();
        if (lost || over.connection != connection || Blocked(way.from, way.to)) return;
        Arrive(way, std::move(bytes));
      });
}

void Network::Arrive(const Way& way, std::string bytes) {
  const std::shared_ptr<Receiver> receiver = nodes_[way.to].receiver;  // it may replace itself
  if (receiver == nullptr) return;
  ++delivered_;
  events_.Mix(Crc32c(bytes));
  (*receiver)(nodes_[way.from].name, way.lane, std::move(bytes));
}

}  // namespace etalon::sim
