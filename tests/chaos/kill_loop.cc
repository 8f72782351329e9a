// kill-loop: a collection under a load of which every answer is kept, while its processes are
// killed, stopped and cut off and the number of its shards changes all the time. After each round
// of kills it has to come to rest with everything that it acknowledged.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <set>

#include "tests/chaos/faults.h"
#include "tests/chaos/history.h"
#include "tests/chaos/resharding.h"
#include "tests/collection/bulk_records.h"
#include "tests/collection/load.h"
#include "tests/collection/machines.h"

namespace etalon::e2e {
namespace {

constexpr int kBuckets = 48;
constexpr int kKillsOfARound = 25;
// On average a bucket gets 256 KiB, which is twice what a table file needs.
constexpr int kBulkRecords = 8 * kBuckets;

struct Flags {
  int kills = 20;
  std::uint64_t seed = 1;
  std::string history;
  std::string logs;
};

std::vector<std::string> Addresses(const std::vector<Process>& processes) {
  std::vector<std::string> out;
  for (const Process& process : processes) out.push_back(process.address);
  return out;
}

// What a collection at rest would not have; empty: nothing.
std::string Unrest(const Collection& collection) {
  std::uint64_t owned = 0;
  for (const Process& process : collection.storages()) {
    const auto info = collection.Info(process.name);
    if (!info) return process.name + " does not answer";
    for (const v1::Alert& alert : info->alerts())
      return process.name + ": " + alert.code() + ": " + alert.text();
    const v1::BucketCounts& buckets = info->buckets();
    if (info->transfers_size() > 0 || buckets.sending() + buckets.sent() + buckets.receiving() +
                                              buckets.garbage() + buckets.quarantined() >
                                          0) {
      return process.name + " has transfers: " + buckets.ShortDebugString();
    }
    if (info->lease()) owned += buckets.active() + buckets.pinned();
  }
  for (const Process& process : collection.routers()) {
    const auto info = rpc::RouterClient(process.address).Info(kCallDeadline);
    if (!info.ok()) return process.name + ": " + info.status().ToString();
    for (const v1::Alert& alert : info->alerts())
      return process.name + ": " + alert.code() + ": " + alert.text();
  }
  return owned == kBuckets ? "" : fmt::format("{} of {} buckets are owned", owned, kBuckets);
}

// Nobody writes any more.
void ExpectRest(Collection& collection) {
  std::string unrest;
  if (!collection.Await("each bucket has one owner, nothing is on its way, nothing is alarming",
                        [&] { return (unrest = Unrest(collection)).empty(); })) {
    ADD_FAILURE() << unrest;
  }
  collection.ExpectReplicasEqual();
}

// Kills reset the counters of the storages, but a table file stays for at least 10 s.
void NoteTableFiles(const Collection& collection, std::set<std::string>* names) {
  for (const Process& storage : collection.storages()) {
    std::error_code gone;
    std::filesystem::directory_iterator file(collection.DiskOf(storage.name) + "/tables", gone);
    for (; file != end(file); file.increment(gone)) names->insert(file->path().stem());
  }
}

void KeepLogs(const Collection& collection, const std::string& to) {
  constexpr auto kAll = std::filesystem::copy_options::recursive;
  std::filesystem::create_directories(to);
  std::filesystem::copy(collection.dir() + "/logs", to, kAll);
  std::filesystem::copy(collection.dir() + "/status.json", to);
  std::ofstream(to + "/operator.log") << collection.OperatorLog();
}

void Run(const Flags& flags) {
  Random random(flags.seed);
  Machines machines;
  Collection collection({.shards = Resharding::kFirst,
                         .replicas = Resharding::kReplicas,
                         .buckets = kBuckets,
                         .rebalance = true,
                         .children_end = false});
  collection.SetBinDir(machines.bin_dir());
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  if (!Machines::CanCut()) Say("no network is cut: that takes root, unshare(1) and iptables(8)");
  BulkRecords bulk(collection);
  for (int i = 0; i < kBulkRecords; ++i)
    ASSERT_NO_FATAL_FAILURE(bulk.Put(fmt::format("bulk-{}", i)));
  std::set<std::string> tables;
  std::unique_ptr<History> history;
  if (!flags.history.empty()) {
    history =
        std::make_unique<History>(Addresses(collection.routers()), flags.history, random.Next());
  }
  Faults faults(collection, random.Next());
  Resharding resharding(collection, random.Next());
  std::vector<std::unique_ptr<Load>> loads;
  const auto goes_on = [&] { return !testing::Test::HasFailure() && !Interrupted(); };

  while (faults.kills() < flags.kills && goes_on()) {
    Load::Options options{.try_other_routers = true};
    options.colliding = true;
    options.routers_pause = true;
    options.customers = fmt::format("round-{}", loads.size() + 1);
    Load& load = *loads.emplace_back(std::make_unique<Load>(collection, options));
    load.Start();
    if (history) history->Start();
    const int enough = std::min(flags.kills, faults.kills() + kKillsOfARound);
    while (faults.kills() < enough && goes_on()) {
      const std::uint64_t goal = load.acknowledged() + random.Between(50, 1000);
      collection.Await("writes go on, and something is whole that can be broken", [&] {
        faults.Heal();
        resharding.Look();
        return load.acknowledged() >= goal && faults.Strike();
      });
      NoteTableFiles(collection, &tables);
    }
    faults.HealAll();
    collection.AwaitWhole();
    load.Stop();
    if (history) history->Stop();
    ExpectRest(collection);
    load.ExpectNoFailure();
    load.ExpectAllStored();
    bulk.ExpectAllStored();
    NoteTableFiles(collection, &tables);
    Say(fmt::format("at rest after {} kills", faults.kills()));
    for (const auto& disk : std::filesystem::directory_iterator(collection.dir() + "/retired"))
      std::filesystem::remove_all(disk);
  }

  std::uint64_t acknowledged = 0;
  Duration longest{};
  for (const auto& load : loads) {
    load->ExpectAllStored();
    acknowledged += load->acknowledged();
    for (std::size_t i = 0; i < load->writers(); ++i)
      for (const Load::Answer& answer : load->answers(i)) longest = std::max(longest, answer.took);
  }
  Say(faults.Summary());
  Say(resharding.Summary());
  Say(fmt::format("at least {} table files were sent", tables.size()));
  EXPECT_TRUE(faults.kills() < kKillsOfARound || !tables.empty()) << "no bucket moved as a table";
  Say(fmt::format("{} writes acknowledged, the longest took {} ms", acknowledged,
                  std::chrono::duration_cast<std::chrono::milliseconds>(longest).count()));
  if (history) Say(fmt::format("{} operations in {}", history->operations(), flags.history));
  if (testing::Test::HasFailure() && !flags.logs.empty()) KeepLogs(collection, flags.logs);
}

}  // namespace
}  // namespace etalon::e2e

int main(int argc, char** argv) {
  etalon::e2e::EnterNamespaces(argv);
  etalon::e2e::Flags flags;
  CLI::App app(
      "Kills the processes of a collection that reshards under load, and counts what is lost.");
  app.add_option("--kills", flags.kills)->check(CLI::PositiveNumber);
  app.add_option("--seed", flags.seed, "Of what is broken, and when");
  app.add_option("--history", flags.history, "A file for what further clients ask and are told");
  app.add_option("--logs", flags.logs, "Where the logs go if it fails");
  CLI11_PARSE(app, argc, argv);
  testing::InitGoogleTest();
  etalon::e2e::Run(flags);
  if (testing::Test::HasFailure()) {
    etalon::e2e::Say("FAILED");
    return 1;
  }
  etalon::e2e::Say(
      "nothing was lost, no bucket had two owners, nothing got stuck, and no call failed");
  return 0;
}
