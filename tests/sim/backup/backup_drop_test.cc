// Closed and dropped spaces in backups, refills, salvages and exports.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "backup/export/backup_export.h"
#include "backup/format/compatibility.h"
#include "backup/salvage/salvage.h"
#include "repair/refill/refill.h"
#include "sim/backup/backup_world.h"
#include "sim/backup/lost_shard.h"
#include "sim/backup/routers.h"

namespace etalon::sim {
namespace {

// Each bucket has one record in "rows", the first space, and one in "other".
class BackupWithDrop : public ::testing::Test {
 protected:
  using Counts = std::map<std::string, std::uint32_t>;  // Of records, by space.
  static constexpr std::uint32_t kBuckets = 12;
  static constexpr std::chrono::seconds kLimit{30};

  void SetUp() override {
    for (std::uint32_t value = 0; value < kBuckets; ++value) {
      // A page ends after so many omitted bytes, and is then empty.
      w_.Put(value, "k", std::string(value == 0 ? 1U << 20U : 1U, 'v'));
      w_.Put(value, "k", "v", {}, "other");
    }
  }

  v1::Topology& topology() { return w_.cluster.mutable_topology(); }
  void CloseRows() {
    topology().mutable_spaces(0)->set_closed(true);
    ASSERT_TRUE(w_.cluster.ApplyTopology(kLimit));
  }
  void MoveRowsToDropped(v1::DroppedSpace::State state) {
    topology().mutable_spaces()->DeleteSubrange(0, 1);
    v1::DroppedSpace& dropped = *topology().add_dropped_spaces();
    dropped.set_number(1);
    dropped.set_name("rows");
    dropped.set_state(state);
  }
  // Its records stay, because the state is not PURGING.
  void DropRows(v1::DroppedSpace::State state = v1::DroppedSpace::HIDDEN) {
    MoveRowsToDropped(state);
    ASSERT_TRUE(w_.cluster.ApplyTopology(kLimit));
  }
  v1::Space& AddNamesake() {
    v1::Space& namesake = *topology().add_spaces();
    namesake.set_name("rows");
    namesake.set_number(9);
    return namesake;
  }
  static backup::RecordSink Into(Counts* counts) {
    return [counts](const v1::Record& record) {
      ++(*counts)[record.space()];
      return OkStatus();
    };
  }
  Counts CountBackup(const Result<backup::Manifest>& manifest) {
    Counts counts;
    const Status status =
        manifest.ok()
            ? ExportBackupRecords(w_.store, w_.program, *manifest, {}, {}, Into(&counts)).status()
            : manifest.status();
    EXPECT_EQ(status.ToString(), "OK");
    return counts;
  }
  Status Export(const backup::RecordSink& sink) {
    ExportRouters routers(w_.cluster);
    return ExportRecords(routers, w_.program, {}, {}, sink).status();
  }

  BackupWorld w_{ClusterOptions{.replicas = 1}};
};

TEST_F(BackupWithDrop, AClosedSpaceIsBackedUpAndADroppedOneIsNot) {
  CloseRows();
  EXPECT_EQ(CountBackup(w_.Create()), (Counts{{"rows", kBuckets}, {"other", kBuckets}}));
  EXPECT_THAT(w_.ReadPage(1, 0).status().message(), ::testing::HasSubstr("etalonctl 0.4.0"));
  DropRows();
  EXPECT_EQ(CountBackup(w_.Create()), (Counts{{"other", kBuckets}}));
  Counts salvaged;
  const auto count = [&salvaged](const v1::Record& record, bool) {
    return Into(&salvaged)(record);
  };
  ASSERT_EQ(ExportSalvage(w_.program, w_.program, "shard-0", {}, kLimit, count).status().ToString(),
            "OK");
  EXPECT_EQ(salvaged, (Counts{{"other", kBuckets / 3}}));
}

class BackupAcrossDrop : public BackupWithDrop, public ::testing::WithParamInterface<bool> {};

TEST_P(BackupAcrossDrop, StartsAgain) {
  CloseRows();
  w_.program.SetHook([this](const NodeName& replica, const v1::AdminRequest& request) {
    // The drop follows either the first read or the last one.
    const bool due =
        request.has_read_bucket() && (GetParam() || replica == Cluster::StorageName(2, 0));
    if (due && topology().dropped_spaces().empty()) DropRows();
    return OkStatus();
  });
  backup::CreateOptions options;
  options.workers = 1;
  EXPECT_EQ(CountBackup(w_.Create(options)), (Counts{{"other", kBuckets}}));
}

INSTANTIATE_TEST_SUITE_P(EarlyOrLate, BackupAcrossDrop, ::testing::Bool());

TEST_F(BackupWithDrop, ARefillFromAnOlderBackupLeavesANamesakeEmpty) {
  ASSERT_TRUE(w_.Create().ok());
  DropRows(v1::DroppedSpace::GONE);
  AddNamesake().set_default_ttl_millis(0);
  ASSERT_TRUE(AbandonFirstShard(w_.cluster));
  LeaderPort port(w_.cluster);
  EXPECT_THAT(repair::Refill(port, w_.store, w_.program, {}).status().message(),
              ::testing::HasSubstr("Its space rows was dropped here"));
  ASSERT_EQ(repair::Refill(port, w_.store, w_.program, {.lose_data = true}).status().ToString(),
            "OK");
  Counts counts;
  ASSERT_EQ(Export(Into(&counts)).ToString(), "OK");
  EXPECT_EQ(counts, (Counts{{"other", kBuckets}}));
}

TEST_F(BackupWithDrop, OnlyTheDroppedSpaceOfABackupIsLeftOut) {
  Result<backup::Manifest> manifest = w_.Create();
  ASSERT_TRUE(manifest.ok());
  DropRows(v1::DroppedSpace::GONE);
  const auto left_out = [&] {
    return manifest->spaces.size() - backup::SpacesToLoad(*manifest, topology()).size();
  };
  EXPECT_EQ(left_out(), 1U);
  manifest->spaces.at(0).set_number(9);
  manifest->spaces.at(1).set_number(1);
  EXPECT_EQ(left_out(), 0U) << "a later namesake, and a copy's space with the dropped number";
  manifest->collection = CollectionId(manifest->collection.value() + 1);
  EXPECT_EQ(left_out(), 1U);
}

TEST_F(BackupWithDrop, AnExportOfOneSpaceDoesNotContinueInItsNamesake) {
  const auto replace = [this](const v1::Record&) {
    if (!topology().dropped_spaces().empty()) return OkStatus();
    DropRows(v1::DroppedSpace::GONE);
    AddNamesake();
    EXPECT_TRUE(w_.cluster.ApplyTopology(kLimit));
    return OkStatus();
  };
  ExportRouters routers(w_.cluster);
  const auto rows = backup::Selection::Parse({.space = "rows"}, topology().shard_by(), kBuckets);
  ASSERT_TRUE(rows.ok());
  EXPECT_THAT(ExportRecords(routers, w_.program, *rows, {}, replace).status().message(),
              ::testing::HasSubstr("replaced during the export"));
}

TEST_F(BackupWithDrop, AShardThatHasMissedADropDoesNotServeTheNamesake) {
  MoveRowsToDropped(v1::DroppedSpace::GONE);
  AddNamesake();
  topology().set_version(topology().version() + 1);
  const NodeName router = w_.cluster.AnyRouter();
  v1::ClientRequest push;
  *push.mutable_apply_topology() = topology();
  ASSERT_TRUE(w_.cluster.AskRouter(router, push, kLimit));

  v1::GetArgs args;
  args.set_space("rows");
  args.set_key("k");
  v1::ClientRequest get;
  get.mutable_call()->mutable_target()->set_routing_value(1);
  get.mutable_call()->set_function("get");
  get.mutable_call()->set_args(args.SerializeAsString());
  const auto read = [&] { return w_.cluster.AskRouter(router, get, kLimit).value().call(); };
  EXPECT_THAT(read().status().message(), ::testing::HasSubstr("has not yet learned"));
  ASSERT_TRUE(w_.cluster.ApplyTopology(kLimit));
  const auto response = read();
  EXPECT_EQ(response.status().code(), 0);
  EXPECT_EQ(response.result(), v1::GetResult().SerializeAsString());
}

TEST_F(BackupWithDrop, AnExportFailsIfItWouldHaveAPartOfASpace) {
  const Status status = Export([this](const v1::Record&) {
    if (!topology().spaces(0).closed()) CloseRows();
    return OkStatus();
  });
  EXPECT_THAT(status.message(), ::testing::HasSubstr("opened or replaced during the export"));
  Counts counts;
  ASSERT_EQ(Export(Into(&counts)).ToString(), "OK");
  EXPECT_EQ(counts, (Counts{{"other", kBuckets}}));
}

}  // namespace
}  // namespace etalon::sim
