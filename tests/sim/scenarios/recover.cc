// A shard loses two of three disks, and the third replica goes on alone by an explicit command;
// then it gets new members. If that replica had everything, nothing may be lost. If it had not
// heard that a bucket was given away, the bucket has two owners: the older one finds out and
// quarantines it, until somebody says which copy counts. If it had taken a bucket and given it on,
// and remembers neither, whoever gave it the bucket may have it again by somebody's word: above the
// third shard, which serves it.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "proto/wire.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/pace.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/chains.h"
#include "sim/workloads/ledgers.h"

namespace etalon::sim {

namespace {

using bucket::RowStatus;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t kWitnessClient = 0x3177;

enum class Story {
  kComplete,   // the survivor has everything
  kNewerWins,  // it has an old copy of a bucket, which is thrown away
  kOlderWins,  // it has an old copy of a bucket, which counts
  kTakenBack,  // it knows nothing of a bucket that went through it; its sender's copy counts
};

class Recovery {
 public:
  Recovery(Cluster& cluster, CheckedRun& run, std::vector<Workload*> clients, Story story)
      : cluster_(cluster), run_(run), clients_(std::move(clients)), story_(story) {
    Random& random = cluster_.world().random();
    shard_ = static_cast<int>(random.Below(3));
    const auto* state = cluster_.LeaderState(shard_);
    if (state == nullptr || state->rows().empty()) shard_ = (shard_ + 1) % 3;  // no two are empty
    other_ = (shard_ + 1 + static_cast<int>(random.Below(2))) % 3;
    third_ = 3 - shard_ - other_;
  }

  bool Play() {
    // Nobody is promised anything by a majority that is lost later: no write is under way then.
    StopClients();
    if (!AwaitIdleClients()) return false;
    if (!EndEarlierMoves()) return false;
    if (!MoveBehindItsBack()) return false;
    LoseTheOthers();
    if (!GoOnAlone() || !Decide()) return false;
    StartClients();
    for (const NodeName& name : cluster_.StoragesOf(shard_)) {
      if (name != survivor_ && !Replace(name)) return false;
    }
    return true;
  }

  bool CheckWitness() {
    if (story_ == Story::kComplete) return true;
    const auto value = ReadWitness();
    const std::string expected = story_ == Story::kNewerWins ? "after" : "before";
    if (value == expected) return true;
    return run_.Fail("the bucket's record is '" + value.value_or("unreadable") + "' instead of '" +
                     expected + "'");
  }

 private:
  void StartClients() { std::ranges::for_each(clients_, &Workload::Start); }
  void StopClients() { std::ranges::for_each(clients_, &Workload::Stop); }
  bool ClientsIdle() const { return std::ranges::all_of(clients_, &Workload::idle); }

  // Each lost message costs a map call its whole timeout, so only a network without losses
  // bounds the wait.
  bool AwaitIdleClients() {
    const auto idle = [this] { return ClientsIdle(); };
    bool reached = false;
    if (!run_.Until(idle, seconds(30), &reached)) return false;
    if (reached) return true;
    std::uint32_t& loss = cluster_.world().net().options().loss_permille;
    const std::uint32_t rough = std::exchange(loss, 0);
    reached = run_.Until(idle, seconds(30), "calls are never answered");
    loss = rough;
    return reached;
  }

  // One that the survivor does not hear of would lose its bucket, and no story is about that.
  bool EndEarlierMoves() {
    const auto quiet = [&] {
      for (const int shard : cluster_.shards()) {
        const auto* state = cluster_.LeaderState(shard);
        if (state == nullptr || !state->outgoing().empty() || !state->incoming().empty())
          return false;
      }
      return true;
    };
    // An order that did not open its transfer within this time is given up.
    const char* const what = "moves do not end";
    return run_.Until(quiet, seconds(30), what) && run_.For(seconds(4)) &&
           run_.Until(quiet, seconds(30), what);
  }

  const storage::Shard& Survivor() { return *cluster_.storage(survivor_)->shard(); }

  // A follower that has applied all that the shard has.
  bool ChooseSurvivor() {
    const auto found = [&] {
      const auto leader = cluster_.LeaderOf(shard_);
      if (!leader) return false;
      const LogIndex all = cluster_.storage(*leader)->shard()->log().Last();
      for (const NodeName& name : cluster_.StoragesOf(shard_)) {
        if (name == *leader || !cluster_.IsUp(name)) continue;
        const storage::Node* node = cluster_.storage(name);
        if (node->shard() == nullptr || !node->shard()->formed() ||
            node->shard()->state().applied_index() < all)
          continue;
        survivor_ = name;
        return true;
      }
      return false;
    };
    return run_.Until(found, seconds(30), "no follower gets level with its leader");
  }

  v1::ClientRequest Witness(const std::string& function, const std::string& args) const {
    v1::ClientRequest request;
    v1::ClientCall& call = *request.mutable_call();
    call.mutable_target()->set_bucket(moved_->bucket);
    call.set_function(function);
    call.set_args(args);
    call.set_timeout_millis(5000);
    return request;
  }
  bool WriteWitness(const std::string& value) {
    v1::PutArgs put;
    put.set_space("rows");
    put.set_key("witness");
    put.set_value(value);
    // Without an ID, a try that some router still holds would overwrite the next value.
    v1::ClientRequest request = Witness("put", put.SerializeAsString());
    request.mutable_call()->mutable_request()->set_client(kWitnessClient);
    request.mutable_call()->mutable_request()->set_sequence(++witness_writes_);
    for (int attempt = 0; attempt < 10; ++attempt) {
      const auto answer = cluster_.AskRouter(cluster_.AnyRouter(), request, seconds(10));
      if (answer && answer->has_call() && answer->call().status().code() == 0) return true;
    }
    return run_.Fail("a record cannot be written");
  }
  std::optional<std::string> ReadWitness() {
    v1::GetArgs get;
    get.set_space("rows");
    get.set_key("witness");
    for (int attempt = 0; attempt < 10; ++attempt) {
      const auto answer = cluster_.AskRouter(cluster_.AnyRouter(),
                                             Witness("get", get.SerializeAsString()), seconds(10));
      v1::GetResult result;
      if (answer && answer->has_call() && answer->call().status().code() == 0 &&
          result.ParseFromString(answer->call().result()))
        return result.value();
    }
    return std::nullopt;
  }

  // What the survivor does not hear of.
  bool MoveBehindItsBack() {
    if (story_ == Story::kComplete) return ChooseSurvivor();
    const bool through = story_ == Story::kTakenBack;
    if (!(through ? Pick(other_, shard_) : Pick(shard_, other_))) return false;
    if (!WriteWitness("before") || !ChooseSurvivor()) return false;
    cluster_.world().net().Isolate(survivor_);
    if (through && !GiveUnconfirmed()) return false;
    const int owner = through ? third_ : other_;
    return OrderUntil(shard_, owner, [&] { return Is(owner, RowStatus::kActive); }) &&
           WriteWitness("after");
  }

  bool Pick(int source, int target) {
    const auto picked = [&] {
      moved_ = PickMove(cluster_, source, target);
      const auto* state = cluster_.LeaderState(source);
      // Orders from before may have taken its last bucket.
      if (state != nullptr && state->rows().empty()) {
        if (const auto back = PickMove(cluster_, target, source)) Order(cluster_, *back);
      }
      return moved_.has_value();
    };
    return run_.Until(Every(cluster_.world(), milliseconds(200), picked), seconds(30),
                      "there is nothing to move");
  }

  bool OrderUntil(int source, int target, const std::function<bool()>& done) {
    bool reached = false;
    for (int attempt = 0; attempt < 10 && !reached; ++attempt) {
      Order(cluster_, {source, target, moved_->bucket, moved_->level, {}});
      if (!run_.Until(done, seconds(10), &reached)) return false;
    }
    return reached || run_.Fail("a bucket cannot be moved");
  }

  // The bucket comes to the shard, and its sender does not hear that it has come.
  bool GiveUnconfirmed() {
    if (!OrderUntil(other_, shard_, [&] { return Is(other_, RowStatus::kSent); })) return false;
    cluster_.world().net().options().duplicate_permille = 0;  // a double could tell it much later
    for (const NodeName& from : cluster_.StoragesOf(shard_)) {
      for (const NodeName& to : cluster_.StoragesOf(other_))
        cluster_.world().net().CutOneWay(from, to);
    }
    return run_.Until([&] { return Is(shard_, RowStatus::kActive); }, seconds(30),
                      "a bucket that was sent is not taken");
  }

  void LoseTheOthers() {
    if (FeedWorkload* feed = run_.feed()) feed->losses().SetRewritten(true);
    for (const NodeName& name : cluster_.StoragesOf(shard_)) {
      const storage::Node* node = cluster_.storage(name);
      if (node != nullptr && node->shard() != nullptr)
        highest_term_ = std::max(highest_term_, node->shard()->replica().status().term);
    }
    for (const NodeName& name : cluster_.StoragesOf(shard_)) {
      if (name != survivor_) cluster_.ReplaceDisk(name);
    }
    cluster_.world().net().Join(survivor_);
    HealShards(cluster_, shard_, other_);
  }

  bool GoOnAlone() {
    if (!run_.For(seconds(3))) return false;
    if (cluster_.LeaderOf(shard_)) return run_.Fail("a shard without a majority has a leader");
    v1::AdminRequest request;
    request.mutable_recover()->set_shard(Cluster::Uid(shard_).value());
    request.mutable_recover()->set_member(cluster_.storage(survivor_)->identity().member.value());
    request.mutable_recover()->set_term_above(highest_term_.value());
    // Refused while it has heard of the others lately, be it by a message that was long on its way.
    bool recovered = false;
    for (int attempt = 0; attempt < 10 && !recovered; ++attempt) {
      if (attempt > 0 && !run_.For(seconds(1))) return false;
      const auto answer = cluster_.AskReplica(survivor_, request, seconds(30));
      // The answer may be lost, and the next one says that it leads already.
      recovered =
          (answer && answer->status().code() == 0) || cluster_.LeaderOf(shard_) == survivor_;
    }
    if (!recovered) return run_.Fail("the shard is not recovered");
    return run_.Until([&] { return cluster_.LeaderOf(shard_) == survivor_; }, seconds(30),
                      "the survivor does not lead");
  }

  bool Is(int shard, RowStatus status) {
    const auto* state = cluster_.LeaderState(shard);
    const std::optional<bucket::Row> row =
        state == nullptr ? std::nullopt : state->FindRow(moved_->bucket);
    return row && row->status == status;
  }

  // As `etalonctl release` does it: every shard is asked before a copy is served again.
  bool Release(int shard, bool to_active) {
    v1::AdminRequest request;
    v1::ReleaseQuarantineRequest& release = *request.mutable_release_quarantine();
    release.set_bucket(moved_->bucket);
    release.set_level(moved_->level);
    release.set_to_active(to_active);
    for (const int asked : cluster_.shards()) {
      v1::AdminRequest question;
      question.mutable_buckets_info()->set_bucket(moved_->bucket);
      question.mutable_buckets_info()->set_level(moved_->level);
      v1::AdminResponse answer;
      if (!cluster_.AdminUntilOk(asked, question, seconds(30), &answer))
        return run_.Fail("a shard does not say what epochs it knows of");
      release.set_own_seen(std::max(release.own_seen(), answer.buckets_info().highest_epoch()));
    }
    // If the answer was lost, the next one says that there is nothing to release.
    return cluster_.AdminUntilOk(shard, request, seconds(30)) ||
           Is(shard, to_active ? RowStatus::kActive : RowStatus::kGarbage) ||
           run_.Fail("a bucket cannot be released");
  }

  bool FindsOut(int older, int newer) {
    if (!run_.Until([&] { return Is(older, RowStatus::kQuarantined); }, seconds(30),
                    "the older owner of a doubled bucket does not find out"))
      return false;
    return !Is(newer, RowStatus::kQuarantined) || run_.Fail("the newer owner is quarantined");
  }

  bool Decide() {
    switch (story_) {
      case Story::kComplete:
        return true;
      case Story::kNewerWins:
        return FindsOut(shard_, other_) && Release(shard_, false);
      case Story::kOlderWins:
        return FindsOut(shard_, other_) && Release(shard_, true) && FindsOut(other_, shard_) &&
               Release(other_, false);
      case Story::kTakenBack:
        return Release(other_, true) && FindsOut(third_, other_) && Release(third_, false);
    }
    return false;
  }

  bool Change(v1::ChangeMembersRequest::Kind kind, MemberId member, const NodeName& name) {
    v1::AdminRequest request;
    request.mutable_change_members()->set_kind(kind);
    request.mutable_change_members()->set_member(member.value());
    request.mutable_change_members()->set_name(name);
    return cluster_.AdminUntilOk(shard_, request, seconds(60)) ||
           run_.Fail("members cannot be changed");
  }

  // A blank replica joins: learner, level with the leader, voter.
  bool Replace(const NodeName& name) {
    const MemberId member = cluster_.storage(name)->identity().member;
    if (!Change(v1::ChangeMembersRequest::ADD_LEARNER, member, name)) return false;
    const auto level = [&] {
      const storage::Node* node = cluster_.storage(name);
      const auto* leader = cluster_.LeaderState(shard_);
      return leader != nullptr && node->shard() != nullptr && node->shard()->formed() &&
             node->shard()->state().applied_index().value() + 50 > leader->applied_index().value();
    };
    // A log of a few kilobytes may end, under full load, before a snapshot has arrived.
    bool reached = false;
    if (!run_.Until(level, seconds(30), &reached)) return false;
    if (!reached) {
      StopClients();
      const auto quiet_and_level = [&] { return ClientsIdle() && level(); };
      if (!run_.Until(quiet_and_level, seconds(60), "a learner does not get level")) return false;
      StartClients();
    }
    return Change(v1::ChangeMembersRequest::PROMOTE, member, name);
  }

  Cluster& cluster_;
  CheckedRun& run_;
  const std::vector<Workload*> clients_;
  const Story story_;
  int shard_ = 0;
  int other_ = 0;
  int third_ = 0;
  NodeName survivor_;
  Term highest_term_;
  std::optional<Move> moved_;
  std::uint64_t witness_writes_ = 0;
};

}  // namespace

Outcome RunRecover(SimWorld& world) {
  const Pace pace = AnyPace(world);
  ClusterOptions options;
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  const auto story = static_cast<Story>(world.seed() % 4);
  // The other stories discard one copy of a bucket, which breaks what the ledgers expect.
  const bool functions = story == Story::kComplete;
  if (functions) *cluster.settings().mutable_functions() = Ledgers::Functions(1);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  RoughNetwork(world);
  Chains chains(cluster, {.keys = 16, .pause = pace.pause, .value_bytes = 60});
  std::vector<Workload*> clients = {&chains};
  std::optional<Ledgers> ledgers;
  if (functions) {
    clients.push_back(&ledgers.emplace(cluster, Ledgers::Options{.pause = milliseconds(500)}));
  }
  CheckedRun run(cluster, CheckedRun::Disks::kLossy);
  for (Workload* workload : clients) {
    run.Add(*workload);
    workload->Start();
  }
  for (int i = 0; i < 5; ++i) {
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
    if (!run.For(milliseconds(world.random().Below(500)))) return Failed(run.failure());
  }
  Recovery recovery(cluster, run, clients, story);
  if (recovery.Play() && run.For(seconds(1)) && run.Conclude()) (void)recovery.CheckWitness();
  return run.Result("");
}

}  // namespace etalon::sim
