#include "sim/scenarios/run.h"

#include <fmt/format.h>

#include <map>
#include <memory>
#include <sstream>
#include <utility>

#include "engine/bucket/table_chunks.h"
#include "sim/checkers/invariants.h"
#include "sim/feed/feed_workload.h"

namespace etalon::sim {

namespace {
using std::chrono::milliseconds;
using std::chrono::seconds;
constexpr Duration kCheckEvery = milliseconds(5);
constexpr Duration kAlarmsEvery = milliseconds(100);
constexpr Duration kAfterHealing = milliseconds(500);  // clients go on for that long
constexpr Duration kRoutersKnowWithin = seconds(20);
constexpr Duration kLastThings = seconds(30);        // until no doubled message is on its way
constexpr Duration kRest = std::chrono::minutes(2);  // twice what a checkpoint may wait
// With a TTL space, the leader logs the time once a second by a clock that may be 4 % fast.
constexpr std::uint64_t kStampsAtRest = 126;
// While a journal has entries, the leader logs the time once a minute.
constexpr std::uint64_t kJournalStampsAtRest = 3;

bool HasJournal(Collection& collection) {
  for (const NodeName& name : collection.storages()) {
    const storage::Node* node = collection.storage(name);
    if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) continue;
    if (node->shard()->state().journal().on()) return true;
  }
  return false;
}
}  // namespace

CheckedRun::CheckedRun(Collection& collection, Disks disks)
    : collection_(collection), disks_(disks), copies_(collection), owners_(collection) {
  collection_.world().SetObserver([this] { Check(); });
  if (HasFeed(collection_.world()) && HasJournal(collection_)) WatchChanges({});
}

CheckedRun::~CheckedRun() { collection_.world().SetObserver(nullptr); }

// The feeds are verified last, because other workloads wait for their records to expire.
void CheckedRun::Add(Workload& workload) {
  workloads_.insert(workloads_.end() - std::ssize(feeds_), &workload);
}

void CheckedRun::WatchChanges(const FeedOptions& options) {
  feeds_.push_back(std::make_unique<FeedWorkload>(collection_, options));
  workloads_.push_back(feed());
  feed()->Start();
}

bool CheckedRun::Fail(std::string why) {
  if (failure_.empty()) failure_ = std::move(why);
  return false;
}

// What is cheap after each event, the rest every few milliseconds.
void CheckedRun::Check() {
  if (!failure_.empty()) return;
  if (disks_ == Disks::kKept) CheckApplied();
  if (collection_.world().now() < next_check_) return;
  next_check_ = collection_.world().now() + kCheckEvery;
  CheckNow();
}

void CheckedRun::CheckApplied() {
  bool changed = false;
  const auto check = [this](std::string why) {
    if (!why.empty()) Fail(std::move(why));
  };
  for (int shard : collection_.shards()) {
    const auto number = static_cast<std::size_t>(shard);
    if (applied_.size() <= number) applied_.resize(number + 1);
    const auto& nodes = collection_.NodesOf(shard);
    if (applied_[number].size() < nodes.size()) applied_[number].resize(nodes.size());
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (nodes[i] == nullptr || nodes[i]->shard() == nullptr || !nodes[i]->shard()->formed())
        continue;
      const storage::Shard& replica = *nodes[i]->shard();
      const LogIndex now = replica.state().applied_index();
      const LogIndex before = std::exchange(applied_[number][i], now);
      if (now == before) continue;
      changed = true;
      check(logs_.Check(shard, collection_.StoragesOf(shard)[i], replica, before));
      check(copies_.Check(replica));
    }
  }
  if (changed) check(owners_.Check());
}

void CheckedRun::CheckNow() {
  if (!collection_.fatal().empty()) Fail(collection_.fatal().front());
  for (const Workload* workload : workloads_) {
    if (!workload->failures().empty()) Fail(workload->failures().front());
  }
  for (const auto& invariant : invariants_) {
    if (std::string why = invariant(); !why.empty()) Fail(std::move(why));
  }
  if (std::string why = CheckLeases(collection_); !why.empty()) Fail(std::move(why));
  if (disks_ == Disks::kLossy) return;
  if (std::string why = CheckOwners(collection_); !why.empty()) Fail(std::move(why));
  if (collection_.world().now() < next_alarms_) return;
  next_alarms_ = collection_.world().now() + kAlarmsEvery;
  if (std::string why = CheckAlarms(collection_); !why.empty()) Fail(std::move(why));
}

bool CheckedRun::Until(const std::function<bool()>& done, Duration limit, bool* reached) {
  const bool stopped =
      collection_.world().RunUntil([&] { return !failure_.empty() || done(); }, limit);
  if (reached != nullptr) *reached = stopped && failure_.empty();
  return failure_.empty();
}

bool CheckedRun::Until(const std::function<bool()>& done, Duration limit, const std::string& what) {
  bool reached = false;
  if (!Until(done, limit, &reached)) return false;
  return reached || Fail(what);
}

bool CheckedRun::For(Duration duration) {
  return Until([] { return false; }, duration, nullptr);
}

std::function<bool()> Every(SimWorld& world, Duration gap, std::function<bool()> predicate) {
  return [&world, gap, predicate = std::move(predicate), next = world.now()]() mutable {
    if (world.now() < next) return false;
    next = world.now() + gap;
    return predicate();
  };
}

bool CheckedRun::Conclude() {
  if (!failure_.empty()) return false;
  SimWorld& world = collection_.world();
  world.net().HealAll();
  world.net().options() = NetworkOptions{};
  for (const NodeName& name : collection_.storages()) {
    world.disk(name).FailSync(0);  // one that has not failed yet will not
    if (!collection_.IsUp(name)) collection_.Restart(name);
  }
  for (const NodeName& name : collection_.routers()) {
    if (!collection_.IsUp(name)) collection_.Restart(name);
  }
  if (!For(kAfterHealing)) return false;
  for (Workload* workload : workloads_) workload->Stop();
  for (const Workload* workload : workloads_) {
    if (!Until([&] { return workload->idle(); }, seconds(30), "calls are never answered"))
      return false;
  }
  std::string why;
  const auto every = [&](std::function<bool()> predicate) {
    return Every(world, milliseconds(20), std::move(predicate));
  };
  bool reached = false;
  if (!Until(every([&] { return IsSettled(collection_, &why); }), seconds(90), &reached))
    return false;
  if (!reached) return Fail("does not settle: " + why);
  if (!RoutersKnow()) return false;
  for (Workload* workload : workloads_) {
    const bool equal = workload->Verify(seconds(60));
    CheckNow();
    if (!equal) return Fail("verification ends in no time");
  }
  const auto equal = [&] {
    return IsSettled(collection_, &why) && ReplicasEqual(collection_, &why);
  };
  if (!Until(every(equal), seconds(60), &reached)) return false;
  if (!reached) return Fail("replicas differ: " + why);
  return Rest();
}

// Nobody asks for anything, so nothing is to be done: no election, no entry in any log. What was
// applied comes into a checkpoint, and a restart has nothing to do either.
bool CheckedRun::Rest() {
  if (!For(kLastThings)) return false;
  std::map<int, LogIndex> before;
  for (const int shard : collection_.shards()) {
    if (const bucket::StateMachine* state = collection_.LeaderState(shard))
      before[shard] = state->applied_index();
  }
  if (!For(kRest)) return false;
  for (const int shard : collection_.shards()) {
    for (const storage::Node* node : collection_.NodesOf(shard)) {
      if (node == nullptr || !node->Serving()) return Fail("a storage does not serve at rest");
      const LogIndex now = node->shard()->state().applied_index();
      const bucket::StateMachine& state = node->shard()->state();
      const std::uint64_t stamps = (state.ttl_spaces() ? kStampsAtRest : 0) +
                                   (state.journal().on() ? kJournalStampsAtRest : 0);
      if (now < before[shard] || now.value() > before[shard].value() + stamps)
        return Fail(fmt::format("shard {} went from entry {} to {} at rest", shard,
                                before[shard].value(), now.value()));
      if (node->shard()->checkpoint_index() < before[shard] ||
          node->shard()->checkpoint_index() > now)
        return Fail(fmt::format("shard {} takes no checkpoint at rest", shard));
      const NodeName& name = node->identity().replica;
      const auto tables = collection_.world().disk(name).List(bucket::kTablesDir);
      if (tables.ok() && !tables->empty()) return Fail(name + " keeps a table file at rest");
    }
  }
  return true;
}

// A router that missed something while messages were lost finds out by itself: nobody need call the
// wrong shard first.
bool CheckedRun::RoutersKnow() {
  SimWorld& world = collection_.world();
  const SteadyTime end = world.now() + kRoutersKnowWithin;
  for (;;) {
    std::string why;
    const std::vector<NodeName> routers = collection_.routers();
    for (const NodeName& router : routers) {
      v1::ClientRequest request;
      request.mutable_buckets();
      const auto answer = collection_.AskRouter(router, request, seconds(5));
      why = answer ? CompareTable(collection_, answer->buckets()) : "it does not answer";
      if (why.empty()) continue;
      why = router + " does not know the owners: " + why;
      break;
    }
    if (why.empty()) return failure_.empty();
    if (world.now() >= end) return Fail(why);
    if (!For(milliseconds(200))) return false;
  }
}

Outcome CheckedRun::Result(const std::string& more) const {
  Outcome out;
  out.failure = failure_;
  std::uint64_t reads = 0;
  std::uint64_t unknown = 0;
  for (const Workload* workload : workloads_) {
    out.acknowledged += workload->acknowledged();
    reads += workload->reads();
    unknown += workload->unknown();
  }
  for (const NodeName& name : collection_.storages())
    out.torn += collection_.world().disk(name).torn();
  std::ostringstream summary;
  summary << out.acknowledged << " writes, " << reads << " reads, " << unknown << " unknown, "
          << out.torn << " torn" << more;
  for (const auto& feed : feeds_) summary << "; " << feed->Summary();
  out.summary = summary.str();
  return out;
}

}  // namespace etalon::sim
