#include <signal.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <thread>

#include "bench/load/fill.h"
#include "bench/scenarios/run.h"
#include "launcher/view.h"

namespace etalon::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using std::chrono::milliseconds;

// Seconds since `begin` until the condition is met; it is looked at every 5 ms.
Result<double> Until(SteadyClock::time_point begin, Duration limit, const std::string& what,
                     const std::function<bool()>& condition) {
  while (!condition()) {
    if (SteadyClock::now() - begin > limit) return DeadlineExceeded("not in time: " + what);
    std::this_thread::sleep_for(milliseconds(5));
  }
  return std::chrono::duration<double>(SteadyClock::now() - begin).count();
}

// The data is there, and writers are at work on it.
struct Busy {
  Workload workload;
  DriverOptions driver;
  std::unique_ptr<BackgroundLoad> writers;
};

Result<std::unique_ptr<Busy>> MakeBusy(const Collection& collection,
                                       const ReshardOptions& options) {
  auto out = std::unique_ptr<Busy>(new Busy{Records(collection.spec(), options), {}, nullptr});
  ETALON_RETURN_IF_ERROR(collection.Aim(&out->driver));
  ETALON_RETURN_IF_ERROR(Fill(out->workload, out->driver).Annotate("the buckets cannot be filled"));
  out->driver.outstanding = options.writers;
  if (!collection.spec().use_client) out->driver.bypass_client = true;
  out->writers = std::make_unique<BackgroundLoad>(out->workload, out->driver);
  return out;
}

void AddWriters(const Measured& measured, Json* out) {
  (*out)["writesPerSecond"] = measured.rate();
  (*out)["longestWriteMillis"] = measured.longest_millis();
  (*out)["idleCpuPercent"] = measured.idle_percent;
  (*out)["retries"] = measured.retries;
  (*out)["errors"] = measured.errors;
  (*out)["timeline"] = Timeline(measured);
}

// Another process of that name leads its shard, and may answer.
bool Serves(const Collection& collection, const Endpoints::Process& before) {
  const auto now = collection.endpoints();
  if (!now.ok()) return false;
  for (const Endpoints::Process& storage : now->storages) {
    if (storage.name != before.name || storage.pid == before.pid || storage.pid == 0) continue;
    // A client that was refused waits before it connects again, so each try has its own.
    const auto info = rpc::StorageClient(storage.address).Info(milliseconds(200));
    return info.ok() && info->leader() && info->lease();
  }
  return false;
}

}  // namespace

Result<Json> MeasureRecovery(Collection& collection, const ReshardOptions& options) {
  const auto to = static_cast<std::size_t>(options.to);
  ETALON_ASSIGN_OR_RETURN(const auto busy, MakeBusy(collection, options));
  View view(collection.dir());
  view.Poll();
  if (view.endpoints().storages.empty()) return Internal("there is no storage");
  const Endpoints::Process victim = view.endpoints().storages.front();
  ETALON_RETURN_IF_ERROR(collection.SetShards(options.to));
  ETALON_RETURN_IF_ERROR(Until(SteadyClock::now(), options.limit, "buckets arrive", [&] {
                           view.Poll();
                           return view.serving() == to;
                         }).status());
  std::string why;
  const bool in_mid_move = !Settled(view.shards(), to, &why);
  const auto killed = SteadyClock::now();
  kill(victim.pid, SIGKILL);
  ETALON_ASSIGN_OR_RETURN(const double serves, Until(killed, options.limit, "the storage serves",
                                                     [&] { return Serves(collection, victim); }));
  ETALON_ASSIGN_OR_RETURN(const double balanced,
                          Until(killed, options.limit, "all is balanced", [&] {
                            view.Poll();
                            return view.serving() == to && Settled(view.shards(), to, &why);
                          }));
  Json out = {{"inMidMove", in_mid_move}, {"servesSeconds", serves}, {"balancedSeconds", balanced}};
  AddWriters(busy->writers->Stop(), &out);
  return out;
}

Result<Json> MeasureReplacement(Collection& collection, const ReshardOptions& options) {
  ETALON_ASSIGN_OR_RETURN(const auto busy, MakeBusy(collection, options));
  View view(collection.dir());
  view.Poll();
  const auto leader_of = [&](const std::string& shard) -> const v1::InfoResponse* {
    const auto found = view.shards().find(shard);
    return found != view.shards().end() && found->second.leader ? &*found->second.leader : nullptr;
  };
  const auto& storages = view.endpoints().storages;
  const auto follower = std::find_if(storages.begin(), storages.end(), [&](const auto& storage) {
    const v1::InfoResponse* leader = leader_of(storage.shard);
    return leader != nullptr && leader->replica() != storage.name;
  });
  if (follower == storages.end()) return Internal("there is no follower");
  const Endpoints::Process victim = *follower;
  std::uint64_t lost = 0;
  for (const auto& member : leader_of(victim.shard)->progress()) {
    if (member.name() == victim.name) lost = member.member();
  }
  const std::uint64_t bytes = leader_of(victim.shard)->store_bytes();

  const auto begin = SteadyClock::now();
  // Away at once, under a process that still runs: the next one must not find a part of it.
  std::error_code error;
  std::filesystem::rename(collection.dir() + "/storage/" + victim.name,
                          collection.dir() + "/lost-" + victim.name, error);
  if (error) return Internal("the disk of " + victim.name + " cannot be taken away");
  kill(victim.pid, SIGKILL);
  std::uint64_t committed = 0;  // at the look before
  ETALON_ASSIGN_OR_RETURN(
      const double level, Until(begin, options.limit, "the new disk is level", [&] {
        view.Poll();
        const v1::InfoResponse* leader = leader_of(victim.shard);
        if (leader == nullptr) return false;
        const std::uint64_t enough = std::exchange(committed, leader->commit_index());
        const auto& members = leader->progress();
        return std::any_of(members.begin(), members.end(), [&](const v1::MemberProgress& m) {
          return m.name() == victim.name && m.member() != lost && !m.learner() && enough != 0 &&
                 m.match_index() >= enough;
        });
      }));
  Json out = {{"levelSeconds", level}, {"storeBytes", bytes}};
  AddWriters(busy->writers->Stop(), &out);
  return out;
}

}  // namespace etalon::bench
