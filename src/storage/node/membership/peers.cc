#include "storage/node/membership/peers.h"

#include <algorithm>
#include <utility>

namespace etalon::storage {

namespace {
constexpr Duration kSilence = std::chrono::seconds(1);
}  // namespace

bool IsForCollection(const v1::NodeMessage& message, CollectionId collection) {
  if (message.collection() != 0) return CollectionId(message.collection()) == collection;
  return message.body_case() == v1::NodeMessage::kCallFrame || message.has_map_run() ||
         message.has_subscribe() || message.has_ping() || message.has_fetch_topology();
}

Status CheckAddressesAreOurs(const v1::Topology& topology, CollectionId collection,
                             DeploymentId deployment) {
  if (CollectionId(topology.collection()) != collection) {
    return InvalidArgument("the addresses are of collection " + ToHex(topology.collection()) +
                               ", and this replica belongs to " + ToHex(collection.value()),
                           Reason::kInvalidCfg);
  }
  if (AreDifferentDeployments(DeploymentId(topology.deployment()), deployment)) {
    return InvalidArgument("the addresses are of another deployment of this collection",
                           Reason::kInvalidCfg);
  }
  return OkStatus();
}

void Peers::SetAddresses(const v1::Topology& topology, Transport* net) {
  addresses_version_ = std::max(addresses_version_, topology.version());
  for (const auto& shard : topology.shards()) {
    for (const auto& replica : shard.replicas()) {
      if (replica.address().empty()) continue;
      const auto [known, is_new] = address_versions_.emplace(replica.name(), topology.version());
      if (!is_new && known->second >= topology.version()) continue;
      known->second = topology.version();
      net->SetAddress(replica.name(), replica.address());
    }
  }
}

void Peers::SetTopology(const v1::Topology& topology, Transport* net) {
  SetAddresses(topology, net);
  std::map<ShardUid, Known> shards;
  for (const auto& shard : topology.shards()) {
    Known& known = shards[ShardUid(shard.uid())];
    for (const auto& replica : shard.replicas()) known.replicas.push_back(replica.name());
    if (auto old = shards_.find(ShardUid(shard.uid())); old != shards_.end()) {
      const bool still_there = std::find(known.replicas.begin(), known.replicas.end(),
                                         old->second.leader) != known.replicas.end();
      known.leader = still_there ? old->second.leader : NodeName();
      known.term = old->second.term;
      known.asked = old->second.asked;
    }
  }
  shards_ = std::move(shards);
}

void Peers::SetMembers(const std::vector<v1::MemberInfo>& members) {
  members_.clear();
  for (const auto& m : members) members_[MemberId(m.member())] = m.name();
}

void Peers::ConnectMembers(Transport* net, SteadyTime now) {
  connections_checked_at_ = now;
  std::erase_if(connected_at_, [this](const auto& at) { return !members_.contains(at.first); });
  for (const auto& [member, name] : members_) {
    if (net->Connect(name)) connected_at_[member] = now;
  }
}

std::size_t Peers::UnconnectedMembers() const {
  return std::count_if(members_.begin(), members_.end(), [&](const auto& member) {
    const auto at = connected_at_.find(member.first);
    return at == connected_at_.end() || connections_checked_at_ - at->second >= kSilence;
  });
}

std::optional<NodeName> Peers::NameOf(MemberId member) const {
  if (auto it = members_.find(member); it != members_.end()) return it->second;
  if (auto it = learned_.find(member); it != learned_.end()) return it->second;
  return std::nullopt;
}

std::optional<MemberId> Peers::MemberOf(const NodeName& name) const {
  for (const auto& [member, n] : members_) {
    if (n == name) return member;
  }
  return std::nullopt;
}

bool Peers::IsImpostor(const NodeName& sender, MemberId claimed) const {
  const auto member = members_.find(claimed);
  return member != members_.end() && member->second != sender;
}

bool Peers::IsImpostor(const NodeName& sender, ShardUid claimed) const {
  const auto has_sender = [&sender](const auto& shard) {
    const std::vector<NodeName>& replicas = shard.second.replicas;
    return std::find(replicas.begin(), replicas.end(), sender) != replicas.end();
  };
  const auto shard = shards_.find(claimed);
  return shard != shards_.end() && !has_sender(*shard) &&
         std::any_of(shards_.begin(), shards_.end(), has_sender);
}

std::optional<NodeName> Peers::LeaderOf(ShardUid shard, SteadyTime now, bool asks) {
  auto it = shards_.find(shard);
  if (it == shards_.end() || it->second.replicas.empty()) return std::nullopt;
  Known& known = it->second;
  if (asks && !known.asked) known.asked = now;
  const bool mute = asks && now - *known.asked >= kSilence;
  if (!known.leader.empty() && !mute) return known.leader;
  return known.replicas[known.next++ % known.replicas.size()];
}

void Peers::LeaderHint(ShardUid shard, const NodeName& leader, Term term) {
  auto it = shards_.find(shard);
  if (it == shards_.end() || term < it->second.term) return;
  it->second.leader = leader;
  it->second.term = term;
  it->second.asked.reset();
}

Term Peers::TermOf(ShardUid shard) const {
  const auto it = shards_.find(shard);
  return it == shards_.end() ? Term() : it->second.term;
}

}  // namespace etalon::storage
