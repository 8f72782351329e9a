// failover: breaks the leader of a shard again and again, and measures how long no write is
// acknowledged.
#include <fmt/format.h>
#include <signal.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>

#include "tests/collection/load.h"
#include "tests/collection/machines.h"

namespace etalon::e2e {
namespace {

using std::chrono::seconds;
using SteadyClock = std::chrono::steady_clock;

constexpr char kShard[] = "shard-0";

// What happens to the leader, and what ends it.
struct Fault {
  std::string key;
  std::string name;
  Duration aim;  // 99 of 100 are over by then
  std::function<void(Collection&, const Process&)> begin;
  std::function<void(Collection&, const Process&)> end;
};

struct Times {
  std::vector<Duration> outages;
  Duration longest_call{};
  std::size_t failed = 0;
};

std::vector<Fault> AllFaults() {
  const bool cuts = Machines::CanCut();
  return {
      {"process", "the process is killed", seconds(3),
       [](Collection& c, const Process& leader) { c.Signal(leader, SIGKILL); },
       [](Collection&, const Process&) {}},
      {"machine", cuts ? "the machine is cut off" : "the process stands still", seconds(5),
       [cuts](Collection& c, const Process& leader) {
         cuts ? Machines::SetCut(leader, true) : c.Signal(leader, SIGSTOP);
       },
       [cuts](Collection& c, const Process& leader) {
         cuts ? Machines::SetCut(leader, false) : c.Signal(leader, SIGCONT);
       }},
      {"disk", "the disk hangs", seconds(5),
       [](Collection& c, const Process& leader) { Machines::SetHung(c.DiskOf(leader.name), true); },
       [](Collection& c, const Process& leader) {
         Machines::SetHung(c.DiskOf(leader.name), false);
       }},
  };
}

// From the event to the end of the longest time without an acknowledged write. The old leader may
// answer some after the event, so it is not simply the first one.
Duration Outage(const Load& load, SteadyClock::time_point event) {
  std::vector<SteadyClock::time_point> acknowledged;
  for (std::size_t i = 0; i < load.writers(); ++i) {
    for (const Load::Answer& answer : load.answers(i)) {
      const auto at = answer.begun + answer.took;
      if (answer.status.ok() && at > event) acknowledged.push_back(at);
    }
  }
  std::sort(acknowledged.begin(), acknowledged.end());
  Duration longest{};
  SteadyClock::time_point last = event;
  SteadyClock::time_point over = event;
  for (const auto at : acknowledged) {
    if (at - last > longest) {
      longest = at - last;
      over = at;
    }
    last = at;
  }
  return over - event;
}

void Measure(Collection& collection, const Fault& fault, Times* times) {
  collection.AwaitWhole();
  Load::Options options{.try_other_routers = true};
  options.customers = fmt::format("{}-{}", fault.key, times->outages.size());
  Load load(collection, options);
  load.Start();
  load.AwaitProgress(20);
  const Process leader = collection.Leader(kShard);
  const std::uint64_t term = collection.AwaitInfo(leader.name).term();
  const auto event = SteadyClock::now();
  fault.begin(collection, leader);
  collection.Await("a leader of a later term", [&] {
    const std::vector<Process> storages = collection.storages();
    return std::any_of(storages.begin(), storages.end(), [&](const Process& other) {
      // A killed leader is restarted before the election, and its new process may win it.
      if (other.pid == leader.pid) return false;
      const auto info = collection.Info(other.name);
      return info && info->lease() && info->term() > term;
    });
  });
  load.AwaitProgress(20);
  fault.end(collection, leader);
  collection.AwaitWhole();
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
  times->outages.push_back(Outage(load, event));
  for (std::size_t i = 0; i < load.writers(); ++i) {
    for (const Load::Answer& answer : load.answers(i)) {
      times->longest_call = std::max(times->longest_call, answer.took);
      times->failed += !answer.status.ok();
    }
  }
}

double Percentile(std::vector<Duration> sorted, std::size_t percent) {
  const std::size_t rank = (sorted.size() * percent + 99) / 100;
  return std::chrono::duration<double>(sorted.at(rank - 1)).count();
}

void Report(const Fault& fault, Times times) {
  std::sort(times.outages.begin(), times.outages.end());
  const double p99 = Percentile(times.outages, 99);
  const double aim = std::chrono::duration<double>(fault.aim).count();
  std::printf("| %s | %zu | %.2f | %.2f | %.2f | %.0f%s | %.2f | %zu |\n", fault.name.c_str(),
              times.outages.size(), Percentile(times.outages, 50), Percentile(times.outages, 90),
              p99, aim, p99 > aim ? ", missed" : "",
              std::chrono::duration<double>(times.longest_call).count(), times.failed);
  std::fflush(stdout);
}

void Run(std::size_t times, const std::string& only) {
  Machines machines;
  Collection collection;
  collection.SetBinDir(machines.bin_dir());
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  std::printf(
      "| what happens to the leader | times | p50, s | p90 | p99 | aim | longest call | failed "
      "calls |\n|---|---|---|---|---|---|---|---|\n");
  for (const Fault& fault : AllFaults()) {
    if (!only.empty() && only != fault.key) continue;
    Times measured;
    while (measured.outages.size() < times && !testing::Test::HasFailure() && !Interrupted())
      Measure(collection, fault, &measured);
    if (!measured.outages.empty()) Report(fault, std::move(measured));
  }
}

}  // namespace
}  // namespace etalon::e2e

int main(int argc, char** argv) {
  etalon::e2e::EnterNamespaces(argv);
  std::size_t times = 50;
  std::string only;
  CLI::App app("Measures for how long a shard takes no writes when its leader breaks.");
  app.add_option("--times", times, "Of each kind")->check(CLI::PositiveNumber);
  app.add_option("--only", only, "One kind")->check(CLI::IsMember({"process", "machine", "disk"}));
  CLI11_PARSE(app, argc, argv);
  testing::InitGoogleTest();
  etalon::e2e::Run(times, only);
  return testing::Test::HasFailure() ? 1 : 0;
}
