// Who is where: members of our own shard by disk, leaders of other shards by what they last told.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/deployment.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "env/transport.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/peer.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::storage {

// Whether a replica of `collection` handles `message`. Requests that the public Storage.Pipe offers
// need not name a collection; everything else must.
bool IsForCollection(const v1::NodeMessage& message, CollectionId collection);

// Whether this replica may take the addresses of `topology`: INVALID_ARGUMENT/INVALID_CFG if it is
// of another collection or deployment.
Status CheckAddressesAreOurs(const v1::Topology& topology, CollectionId collection,
                             DeploymentId deployment);

class Peers {
 public:
  // Takes the shards of `topology`, and its addresses as SetAddresses does.
  void SetTopology(const v1::Topology& topology, Transport* net);
  // Gives the transport, for each replica, the address in the highest version that has named it so
  // far. Versions may arrive in any order; of two with the same number the first stays.
  void SetAddresses(const v1::Topology& topology, Transport* net);
  std::uint64_t addresses_version() const { return addresses_version_; }  // the highest; 0 = none
  void SetMembers(const std::vector<v1::MemberInfo>& members);
  // A member that a message came from: how a blank disk learns whom to answer.
  void Learn(MemberId member, const NodeName& name) { learned_[member] = name; }

  // Keeps the connections to all members open. Followers exchange no messages until an election,
  // and DNS may be down by then. Call it several times a second.
  void ConnectMembers(Transport* net, SteadyTime now);
  // The number of members that the last ConnectMembers found without a connection. A connection
  // that broke less than a second before does not count.
  std::size_t UnconnectedMembers() const;

  std::optional<NodeName> NameOf(MemberId member) const;
  std::optional<MemberId> MemberOf(const NodeName& name) const;

  // Messages name their sender by member ID or shard. These return whether the replica `sender`
  // claims what is known to be another's. An unknown member or replica is not an impostor, because
  // this replica may be behind.
  bool IsImpostor(const NodeName& sender, MemberId claimed) const;
  bool IsImpostor(const NodeName& sender, ShardUid claimed) const;

  // The replica to ask for the leader of a shard: the last hint, else another one each time it is
  // asked, so that a wrong guess is not repeated. nullopt: this topology does not know the shard.
  // A leader that is asked (`asks`: the message wants an answer) and says nothing for a second may
  // be gone for long, and the next one has no reason to write to us: each replica is asked in turn.
  std::optional<NodeName> LeaderOf(ShardUid shard, SteadyTime now, bool asks);
  // `leader` empty: whoever was asked does not lead and knows nobody.
  void LeaderHint(ShardUid shard, const NodeName& leader, Term term);
  // A message of the leader itself arrived.
  void LeaderSeen(ShardUid shard, const NodeName& leader, Term term) {
    LeaderHint(shard, leader, term);
  }

  Term TermOf(ShardUid shard) const;  // The highest that was seen, or 0.

 private:
  struct Known {
    std::vector<NodeName> replicas;
    NodeName leader;
    Term term;
    std::size_t next = 0;
    std::optional<SteadyTime> asked;  // and nothing heard since
  };
  std::map<MemberId, NodeName> members_;
  std::map<MemberId, NodeName> learned_;
  std::map<MemberId, SteadyTime> connected_at_;  // When each was last seen connected.
  SteadyTime connections_checked_at_;
  std::map<ShardUid, Known> shards_;
  std::map<NodeName, std::uint64_t> address_versions_;
  std::uint64_t addresses_version_ = 0;
};

}  // namespace etalon::storage
