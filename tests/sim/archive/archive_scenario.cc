// Point-in-time recovery: archivers, backups, deletions and restore points run beside the writers,
// and past states are compared with the writers' record. The seed selects one of the stories.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "proto/archiver.h"
#include "sim/archive/archive_audit.h"
#include "sim/archive/archive_programs.h"
#include "sim/archive/past_states.h"
#include "sim/feed/linked_writes.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/cluster_steps.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// How far the agreed wall time may be from the true time, although all wall clocks are right.
constexpr Duration kCalmDateError = milliseconds(100);
constexpr Duration kRoughDateError = seconds(1);

class ArchiveStories : private ClusterSteps {
 public:
  struct Story {
    bool (ArchiveStories::*play)();
    ArchivePrograms::Options programs = {};
    bool ttls = true;  // With them, a time that goes back is a reset.
    bool loses_disks = false;
  };
  static Story StoryOf(std::uint64_t seed) {
    const std::array<Story, 8> stories = {
        {{.play = &ArchiveStories::Scale},
         {.play = &ArchiveStories::SplitAndDelete, .programs = {.keep_seconds = 6}},
         {.play = &ArchiveStories::Overlap, .programs = {.keep_seconds = 15}},
         {.play = &ArchiveStories::SkewShards, .programs = {.interval = seconds(4)}},
         {.play = &ArchiveStories::JumpAhead, .programs = {.interval = seconds(8)}, .ttls = false},
         {.play = &ArchiveStories::OutlastTheJournal},
         {.play = &ArchiveStories::LoseABase, .loses_disks = true},
         {.play = &ArchiveStories::ResetOrRollBack, .loses_disks = true}}};
    return stories[seed % stories.size()];
  }

  ArchiveStories(Cluster& cluster, CheckedRun& run, LinkedWrites& writes, const Story& story)
      : ClusterSteps(cluster, run, writes), writes_(writes), programs_(cluster, story.programs) {
    run_.Add([this] { return programs_.failure(); });
    run_.Add([this] {
      excuses_.window_ends = excuses_.window_ends || WasTrimmedByAFullDisk();
      if (excuses_.window_ends) return std::string();
      return record_.windows.size() > 1
                 ? "a window has ended without a reset: " + record_.last_problem
                 : programs_.CheckConfirmations();
    });
  }

  bool Begin() {
    programs_.server().latency = milliseconds(10);
    writes_.Start();
    programs_.StartArchiver();
    if (!Repeat("no window opens", [&] { return !record_.windows.empty(); }) || !BackUp()) {
      return false;
    }
    programs_.StartUsers();
    return true;
  }

  // A retired shard stays until its end is archived.
  bool Scale() {
    StartAllFaults();
    if (!AddShard() || !AddAndRemoveABlankShard()) return false;
    const int victim = cluster_.shards()[random_.Below(cluster_.shards().size())];
    if (!Gather(victim, 1)) return false;
    StopArchivers();
    if (!Retire(victim) || !run_.For(seconds(1))) return false;
    if (!IsAwaiting(victim)) return run_.Fail("a retired shard does not wait for the archiver");
    programs_.StartArchiver();
    return Repeat("a retired shard is never confirmed", [&] { return !IsAwaiting(victim); }) &&
           Remove(victim) && KeepMoving(seconds(3));
  }

  bool SplitAndDelete() {
    StartAllFaults();
    if (!KeepMoving(seconds(6)) || !Gather(0, 1)) return false;
    return SplitUntilCommitted(cluster_, run_, chaos_, 0, 0) && KeepMoving(seconds(10));
  }

  // Slow writes make two archivers use the same numbers.
  bool Overlap() {
    programs_.server().slowest_write = seconds(2);
    programs_.StartArchiver();
    if (!KeepMoving(seconds(12))) return false;
    StartAllFaults();
    return KeepMoving(seconds(10));
  }

  // The two sides of a move disagree on the time.
  bool SkewShards() {
    constexpr Duration kSkew = seconds(3);
    for (const int shard : cluster_.shards()) {
      SetClocks(cluster_.StoragesOf(shard), -random_.Between(Duration::zero(), kSkew));
    }
    if (random_.Chance(1, 3)) StartAllFaults();
    excuses_.skew += kSkew;
    return KeepMoving(seconds(20));
  }

  // The collection time stays ahead, and moves spread it.
  bool JumpAhead() {
    excuses_.far_off_clocks = true;
    std::vector<NodeName> wrong = cluster_.StoragesOf(OwnerOf(0));
    wrong.push_back(cluster_.routers().front());
    if (!KeepMoving(seconds(8))) return false;
    SetClocks(wrong, std::chrono::hours(random_.Chance(2, 3) ? 3 : -3));
    if (!KeepMoving(seconds(8))) return false;
    SetClocks(wrong, {});
    return KeepMoving(seconds(10));
  }

  // No call notices the outage of the store. The window ends only if the journal is trimmed.
  bool OutlastTheJournal() {
    if (!run_.For(seconds(4))) return false;
    const v1::ChangeFeed ample = changes();
    excuses_.window_ends = random_.Chance(2, 3);
    programs_.server().down_until = SteadyTime::max();
    if (excuses_.window_ends) changes().set_max_bytes(1000);
    const std::size_t first = writes_.all().size();
    if (!Publish() || !run_.For(seconds(10))) return false;
    for (std::size_t i = first; i < writes_.all().size(); ++i) {
      const LinkedWrites::Write& write = writes_.all()[i];
      if (!write.must_fail &&
          std::min(write.acknowledged, world_.now()) > write.sent + seconds(1)) {
        return run_.Fail("an outage of the store delays a call");
      }
    }
    changes() = ample;
    if (!Publish()) return false;
    programs_.server().down_until = {};
    return KeepMoving(seconds(8));
  }

  // A backup has writes that a rollback loses, and the archive never sees. Only the digests of its
  // cuts show that it is no base.
  bool LoseABase() {
    excuses_.window_ends = true;
    if (!KeepMoving(seconds(2)) || !Settle()) return false;
    programs_.KillAll();
    const int victim = OwnerOf(0);
    if (!run_.For(seconds(1))) return false;
    TakeSnapshots(victim);
    if (!run_.For(seconds(2)) || !BackUp()) return false;
    RestoreSnapshots();
    programs_.StartArchiver();
    return run_.For(seconds(14));
  }

  // No schedule hides a report that overlooks that the new window needs a base.
  bool ResetOrRollBack() {
    excuses_.window_ends = true;
    if (!KeepMoving(seconds(4)) || !Settle()) return false;
    const std::uint64_t kind = world_.seed() / 8 % 3;
    lost_writes_ = kind != 0;
    for (const int shard : cluster_.shards()) {
      if (kind == 2 || (kind == 1 && shard == OwnerOf(0))) TakeSnapshots(shard);
    }
    if (!run_.For(seconds(6))) return false;
    programs_.KillUsers();
    if (!BackUp() || !run_.For(seconds(2))) return false;
    RestoreSnapshots();
    if (kind == 0 && !ResetJournal(OwnerOf(0))) return false;
    return Repeat("a window survives a reset", [&] { return record_.windows.size() > 1; }) &&
           run_.For(seconds(6)) && KeepMoving(seconds(2));
  }

  // Returns the end of the run's summary.
  std::string Audit() {
    const std::optional<SteadyTime> end = CatchUp();
    programs_.KillAll();
    if (!end || !run_.Conclude()) return "";
    const auto records = std::make_shared<std::optional<ScannedRecords>>();
    ScanCollection(cluster_, [records](const ScannedRecords& all) { *records = all; });
    if (!run_.Until([&] { return records->has_value(); }, kLimit, "a scan does not end")) return "";
    const PastStates states(writes_, cluster_.topology(), writes_.HeadsIn(**records), lost_writes_);
    ArchiveAudit audit(cluster_, programs_, states, excuses_, *end);
    if (const Status status = audit.Run(); !status.ok()) run_.Fail(status.message());
    return audit.Summary();
  }

 private:
  // A full disk shortens the journal, also before the archiver has read it.
  bool WasTrimmedByAFullDisk() const {
    return world_.acts_by_kind().contains("full disk") &&
           std::ranges::any_of(cluster_.shards(), [this](int shard) {
             const bucket::StateMachine* state = cluster_.LeaderState(shard);
             return state != nullptr && state->journal().state().trimmed_early();
           });
  }

  // Ends the faults and the writes, and returns a time that is archived and follows all of them.
  std::optional<SteadyTime> CatchUp() {
    chaos_.Relent();
    rough_ = false;
    programs_.server().failures = 0;
    programs_.server().slowest_write = {};
    programs_.KillUsers();
    while (programs_.archivers() > 1) programs_.KillArchiver();
    if (programs_.deletes() && !(BackUp() && run_.For(seconds(3)))) return {};
    writes_.Stop();
    if (!run_.Until([&] { return writes_.idle(); }, kLimit, "calls are never answered")) return {};
    if (excuses_.window_ends && !(AwaitArchive() && (!record_.report.needs_base() || BackUp()))) {
      return {};
    }
    const SteadyTime end = world_.now();
    // A write of a killed archiver may still replace the newest seal, so this waits for more.
    if (!run_.For(seconds(4)) || !AwaitArchive()) return {};
    return end;
  }

  bool AwaitArchive() {
    const auto now = static_cast<std::uint64_t>(UnixMillisOf(world_.now()));
    return Repeat("the archive does not catch up",
                  [&] { return record_.report.archived_millis() > now; });
  }

  bool BackUp() {
    const std::size_t before = record_.bases.size();
    programs_.StartBackup();
    return Repeat("a backup does not end", [&] { return record_.bases.size() > before; });
  }

  void SetClocks(const std::vector<NodeName>& nodes, Duration error) {
    for (const NodeName& name : nodes) world_.SetWallError(name, error);
  }

  void StopArchivers() {
    while (programs_.archivers() > 0) programs_.KillArchiver();
  }

  void StartAllFaults() {
    if (StartFaults()) excuses_.skew = kRoughDateError;
    programs_.server().failures = random_.Below(3);
    programs_.server().latency = milliseconds(random_.Below(20));
    rough_ = true;
    StrikeLater();
  }

  void StrikeLater() {
    world_.After(random_.Between(seconds(1), seconds(5)), [this] {
      if (!rough_) return;
      Random random = world_.ActRandom();
      const std::uint64_t kind = random.Below(3);
      if (kind == 0 && world_.Act("an outage of the store")) {
        programs_.server().down_until = world_.now() + milliseconds(random.Below(3000));
      } else if (kind != 0 && programs_.archivers() > 0 && world_.Act("start an archiver")) {
        if (kind == 1 || programs_.archivers() > 1) programs_.KillArchiver();
        programs_.StartArchiver();
      }
      StrikeLater();
    });
  }

  LinkedWrites& writes_;
  ArchivePrograms programs_;
  const ArchivePrograms::Record& record_ = programs_.record();
  ArchiveAudit::Excuses excuses_{.skew = kCalmDateError};
  bool lost_writes_ = false;
  bool rough_ = false;
};

}  // namespace

Outcome RunArchive(SimWorld& world) {
  const ArchiveStories::Story story = ArchiveStories::StoryOf(world.seed());
  ClusterOptions options;
  options.bucket_count = 6;
  options.drift_ppm = RoughClocks(world);
  if (world.random().Chance(1, 4)) options.replicas = 1;
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  cluster.TurnFeedOn();
  cluster.mutable_topology().mutable_changes()->add_consumers(kArchiverConsumer);
  if (story.ttls) LinkedWrites::Declare(&cluster.mutable_topology(), &cluster.settings());
  if (!cluster.Form(seconds(30))) return Failed("the collection does not bootstrap");
  CheckedRun run(cluster, story.loses_disks ? CheckedRun::Disks::kLossy : CheckedRun::Disks::kKept);
  LinkedWrites writes(cluster, {.keys = 9, .declared = story.ttls, .some_never_expire = true});
  ArchiveStories stories(cluster, run, writes, story);
  const bool played = stories.Begin() && (stories.*story.play)();
  const std::string summary = played ? stories.Audit() : "";
  return {.failure = run.failure(),
          .acknowledged = writes.acknowledged(),
          .summary = std::to_string(writes.acknowledged()) + " writes" + summary};
}

}  // namespace etalon::sim
