#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <variant>

#include "operator/plan/testing/fixture.h"

namespace etalon::controller {
namespace {

// One shard of three replicas on Kubernetes, in the namespace "shop".
class AddressPlanTest : public ::testing::Test {
 protected:
  static constexpr std::uint32_t kReplicas = 3;

  AddressPlanTest() {
    MoveTo("shop", "cluster.local");
    for (std::uint32_t i = 0; i < kReplicas; ++i) {
      f_.Topology()
          .mutable_shards(0)
          ->mutable_replicas(static_cast<int>(i))
          ->set_address(f_.Storage(0, i).process.address);
    }
    ReplicasDial(2);
  }

  void MoveTo(const std::string& ns, const std::string& domain) {
    f_.seen.deployment = DeploymentNamed(ns);
    const std::string suffix = ".orders-storages." + ns + ".svc." + domain + ":7100";
    for (std::uint32_t i = 0; i < kReplicas; ++i) {
      f_.Storage(0, i).process.address = f_.Replica(0, i) + suffix;
      f_.Info(0, i).set_deployment(f_.seen.deployment.value());
    }
  }
  void ReplicasDial(std::uint64_t version) {
    for (std::uint32_t i = 0; i < kReplicas; ++i) f_.Info(0, i).set_addresses_version(version);
  }
  void SetLeader(bool leads) {
    f_.Info(0).set_leader(leads);
    f_.Info(0).set_lease(leads);
  }
  // Only the volumes are left, and the replicas report the topology on them.
  void LoseRecords() {
    *f_.Info(0).mutable_topology() = f_.Topology();
    f_.seen.topologies = Topologies();
    f_.seen.settings = SettingsByVersion();
    f_.seen.forms = Forms();
    f_.seen.routers = std::map<std::string, RouterSeen>();
  }

  // The planned action of that type, or an empty one.
  template <class Wanted>
  Wanted Planned() const {
    for (const Action& action : f_.Plan().actions) {
      if (const auto* wanted = std::get_if<Wanted>(&action)) return *wanted;
    }
    return {};
  }
  void RecordPlannedTopology() {
    const v1::Topology topology = Planned<CreateTopology>().topology;
    ASSERT_NE(topology.version(), 0u);
    EXPECT_EQ(topology.deployment(), 0u) << "version 0.1.0 cannot read a record with this key";
    f_.seen.topologies.get()->emplace(topology.version(), topology);
  }
  void ExpectCurrentAddressesAreSent(std::uint64_t version) {
    const auto apply = Planned<ApplyAddresses>();
    ASSERT_EQ(apply.replicas.size(), kReplicas);
    EXPECT_EQ(apply.topology.version(), version);
    EXPECT_EQ(apply.topology.deployment(), f_.seen.deployment.value());
    for (std::uint32_t i = 0; i < kReplicas; ++i) {
      EXPECT_EQ(apply.topology.shards(0).replicas(static_cast<int>(i)).address(),
                f_.Storage(0, i).process.address);
    }
  }
  bool SendsAddresses() const { return !Planned<ApplyAddresses>().replicas.empty(); }

  testing::Fixture f_ = testing::Fixture::AtRest(1, kReplicas);
};

TEST_F(AddressPlanTest, NothingIsSentWhileTheAddressesStay) {
  EXPECT_THAT(f_.Keys(), ::testing::IsEmpty());
  f_.NextTopology();
  EXPECT_FALSE(SendsAddresses());
}

TEST_F(AddressPlanTest, ACorrectedClusterDomainReachesReplicasWithoutALeader) {
  MoveTo("shop", "k8s.example");
  SetLeader(false);
  RecordPlannedTopology();
  ExpectCurrentAddressesAreSent(3);

  ReplicasDial(3);
  EXPECT_FALSE(SendsAddresses());
  // A restart loses what was sent.
  f_.Info(0, 1).set_addresses_version(2);
  EXPECT_THAT(Planned<ApplyAddresses>().replicas, ::testing::ElementsAre(f_.Replica(0, 1)));
}

TEST_F(AddressPlanTest, VolumesAdoptedInAnotherNamespaceElectALeaderBeforeTheFirstRecord) {
  LoseRecords();
  MoveTo("staging", "cluster.local");
  SetLeader(false);
  ExpectCurrentAddressesAreSent(3);

  ReplicasDial(3);
  EXPECT_FALSE(SendsAddresses());
  SetLeader(true);
  EXPECT_EQ(Planned<CreateTopology>().topology.version(), 4u) << "3 was used for the addresses";
}

TEST_F(AddressPlanTest, NoAddressOfTheOriginalIsSentOn) {
  LoseRecords();
  MoveTo("staging", "cluster.local");
  SetLeader(false);
  f_.seen.storages.get()->erase(f_.Replica(0, 2));
  EXPECT_THAT(f_.Keys(), ::testing::ElementsAre("start storage " + f_.Replica(0, 2)));
}

TEST_F(AddressPlanTest, RecordsOlderThanTheRoutersDoNotHoldAddressesBack) {
  f_.RouterInfo(0).set_topology_version(5);
  MoveTo("shop", "k8s.example");
  SetLeader(false);
  ExpectCurrentAddressesAreSent(6);
}

TEST_F(AddressPlanTest, ProcessesStartOnceTheNewAddressesAreRecorded) {
  MoveTo("staging", "cluster.local");
  for (std::uint32_t i = 0; i < kReplicas; ++i) f_.Kill(0, i);
  f_.seen.routers = std::map<std::string, RouterSeen>();
  EXPECT_THAT(f_.Keys(), ::testing::ElementsAre("create topology 3"));
  RecordPlannedTopology();
  EXPECT_EQ(Planned<StartStorage>().name, f_.Replica(0));
  EXPECT_EQ(Planned<StartRouter>().version, 3u);
}

TEST_F(AddressPlanTest, AnEmptyVolumeThatStartedWithoutATopologyGetsAddresses) {
  f_.Info(0, 2).set_formed(false);
  f_.Info(0, 2).set_addresses_version(0);
  EXPECT_THAT(Planned<ApplyAddresses>().replicas, ::testing::ElementsAre(f_.Replica(0, 2)));
}

TEST_F(AddressPlanTest, ReplicasOfTheFirstReleaseAreNotAsked) {
  MoveTo("shop", "k8s.example");
  RecordPlannedTopology();
  f_.Info(0, 1).clear_addresses_version();
  f_.Info(0, 1).clear_deployment();
  EXPECT_THAT(Planned<ApplyAddresses>().replicas,
              ::testing::ElementsAre(f_.Replica(0, 0), f_.Replica(0, 2)));
}

}  // namespace
}  // namespace etalon::controller
