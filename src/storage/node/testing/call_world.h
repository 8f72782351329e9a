// For tests of what answers calls: a shard of one replica, whose owner does what the test says and
// when it says so.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/testing/shard.h"
#include "engine/store/testing/cold_store.h"
#include "storage/node/calls/calls.h"
#include "storage/node/testing/log_events.h"

namespace etalon::storage::testing {

namespace buckets = ::etalon::bucket::testing;

struct Answer {
  Status status;
  std::string result;
  v1::CallReply reply = {};  // It has only the timing.
};

// The store as calls see it. The state machine bypasses it.
class StoreOfCalls final : public store::Store {
 public:
  explicit StoreOfCalls(const store::Store& below) : below_(below) {}

  Status Write(store::Batch&&) override { return Internal("calls do not write to the store"); }
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, store::ReadMode::kBlocking);
  }
  Result<std::optional<std::string>> Read(std::string_view key,
                                          store::ReadMode mode) const override {
    if (cache) ETALON_RETURN_IF_ERROR(cache->Access(key, mode));
    return below_.Get(key);
  }
  std::unique_ptr<store::Snapshot> NewSnapshot() const override {
    if (!cache) return below_.NewSnapshot();
    return std::make_unique<store::ColdSnapshot>(below_.NewSnapshot(), cache);
  }
  void Checkpoint(Done done) override { done(Internal("calls take no checkpoints")); }
  std::uint64_t ApproximateBytes(std::string_view begin, std::string_view end) const override {
    return below_.ApproximateBytes(begin, end);
  }
  Status Health() const override { return below_.Health(); }
  double Pressure() const override { return pressure; }
  std::uint64_t SnapshotIndexBytes() const override { return index_bytes ? index_bytes() : 0; }

  std::shared_ptr<store::SimCache> cache;  // Null if everything is cached.
  double pressure = 0;
  std::function<std::uint64_t()> index_bytes;

 private:
  const store::Store& below_;
};

class CallWorld : public ReplicaView, public CallHost {
 public:
  explicit CallWorld(std::uint32_t bucket_count = buckets::kBuckets)
      : CallWorld(buckets::TestForm(buckets::kA, bucket_count)) {}
  explicit CallWorld(const v1::FormRequest& form, std::uint64_t max_request_ids = 1'000'000,
                     CallLimits limits = {})
      : shard(form), calls(parts(), *this, stats, Random(1), max_request_ids, limits) {}

  ReplicaParts parts() { return {context_, *this, writer_, writer_}; }
  const Clock& clock() const { return clock_; }
  ReadPool& readers() { return loop_; }

  // ---- the test's side ----
  // Sends the call and returns its ID.
  std::uint64_t Send(v1::Call call) {
    call.set_id(++last_id_);
    calls.Handle("router", call.SerializeAsString(), {callers_topology});
    return last_id_;
  }
  bool Answered(std::uint64_t id) const { return answers.contains(id); }
  Status StatusOf(std::uint64_t id) const {
    const auto it = answers.find(id);
    return it == answers.end() ? Internal("no answer") : it->second.status;
  }
  // The turn of the loop ends: what was put off until then runs.
  void EndTurn() {
    for (auto& task : std::exchange(later_, {})) task();
  }
  // Ends turns until no task is left.
  void Settle() {
    while (!later_.empty()) EndTurn();
  }
  // A job of the read pool counts twice.
  std::size_t pending_tasks() const { return later_.size(); }
  // From now on a record is cached only after a job of the read pool has read it.
  void MakeCold() {
    view.cache = std::make_shared<store::SimCache>(1 << 16, [this] { return in_job_; });
  }
  // Applies what was proposed, an entry after the other.
  void ApplyAll() {
    for (auto& batch : std::exchange(proposed, {})) {
      v1::LogEntry entry = shard.Entry();
      for (const CallTicket& ticket : batch) entry.add_calls(ticket.logged());
      auto outcomes = shard.Apply({entry});
      ASSERT_EQ(outcomes.size(), 1u);
      for (std::size_t i = 0; i < batch.size(); ++i) {
        calls.OnOutcome(std::move(batch[i]), std::move(outcomes[0].calls[i]));
      }
      calls.OnApplied();
    }
  }
  // The call, decided at once.
  Answer Do(v1::Call call) {
    const std::uint64_t id = Send(std::move(call));
    EndTurn();
    ApplyAll();
    EXPECT_TRUE(Answered(id));
    return answers[id];
  }
  // A control command, which the calls hear of as from a real shard.
  void Control(const v1::Control& control) {
    const auto level = shard.sm->level();
    const bucket::BucketTable::Rows rows = shard.sm->rows();
    const std::map<std::uint32_t, bucket::Row> before(rows.begin(), rows.end());
    const Status s = shard.Do(control);
    ASSERT_TRUE(s.ok()) << s.ToString();
    calls.OnApplied();
    if (shard.sm->level() != level) return calls.OnRebase();
    for (const auto& [bucket, row] : before) {
      const std::optional<bucket::Row> after = shard.sm->FindRow(bucket);
      if (!after || *after != row) calls.OnRow(bucket, after);
    }
  }
  // Opens a transfer of one bucket to shard B and returns its ID.
  TransferId Open(std::uint32_t bucket) {
    const std::optional<bucket::Row> row = shard.sm->FindRow(bucket);
    Control(buckets::OpenCommand(buckets::kB, shard.sm->level(), {{bucket, row->epoch.value()}}));
    return shard.Opened();
  }
  // Moves a bucket to shard B: from now on it is not here.
  void MoveAway(std::uint32_t bucket) {
    const TransferId id = Open(bucket);
    Control(buckets::StepCommand(v1::TransferStep::SENDING, id));
    Control(buckets::StepCommand(v1::TransferStep::SENT, id));
  }

  // ---- ReplicaView ----
  const bucket::StateMachine& State() const override { return *shard.sm; }
  const store::Store& Store() const override { return view; }
  bool IsLeader() const override { return leader; }
  Status NotLeader() const override { return not_leader; }
  bool Replaying() const override { return false; }
  bool HasLease() const override { return barriers_open; }
  void ReadBarrier(Deadline, UniqueFunction<void(Status)> done) override {
    if (!barriers_open) return barriers.push_back(std::move(done));
    done(OkStatus());
  }
  // ---- CallHost ----
  Duration Staleness() const override { return staleness; }
  void OnRefsReleased() override { ++refs_released; }
  void Reply(const CallTicket& ticket, const Status& status, std::string result) override {
    if (ticket.sink) return (*ticket.sink)(status, std::move(result));
    Answer answer{status, std::move(result)};
    std::string timing;
    ticket.timer.AddTo(&timing, now);
    EXPECT_TRUE(answer.reply.ParseFromString(timing));
    EXPECT_TRUE(answers.emplace(ticket.id, std::move(answer)).second)
        << "a second answer to call " << ticket.id;
  }
  bool MayReply(const NodeName&) const override { return replies_fit; }

  buckets::Shard shard;
  StoreOfCalls view{shard.store};
  TopologyVersion callers_topology;
  SteadyTime now{std::chrono::seconds(1000)};
  bool leader = true;
  Status not_leader =
      Unavailable(Reason::kNonMaster, "not the leader", {.leader = "s-1", .term = Term(7)});
  Status writes;
  std::optional<Status> deletes;
  Status propose;
  Duration staleness{};
  bool barriers_open = true;
  bool replies_fit = true;
  int refs_released = 0;
  std::vector<UniqueFunction<void(Status)>> barriers;
  std::vector<std::vector<CallTicket>> proposed;
  std::vector<std::pair<v1::Control, ControlDone>> controls;  // The test applies them.
  std::map<std::uint64_t, Answer> answers;
  std::multimap<SteadyTime, UniqueFunction<void()>> timers;
  Stats stats;
  LogEvents log;

 private:
  class FakeClock final : public Clock {
   public:
    explicit FakeClock(const SteadyTime& now) : now_(now) {}
    SteadyTime Now() const override { return now_; }

   private:
    const SteadyTime& now_;
  };

  // Collects tasks for EndTurn, and timers for the test.
  class FakeLoop final : public Executor, public ReadPool {
   public:
    explicit FakeLoop(CallWorld& world) : w_(world) {}
    void Post(Task task) override { w_.later_.push_back(std::move(task)); }
    TimerId PostAt(SteadyTime when, Task task) override {
      w_.timers.emplace(when, std::move(task));
      return 1;
    }
    void Cancel(TimerId) override { ADD_FAILURE() << "a ReplicaContext cancels no timers"; }
    void Run(ReadPriority, Task job, Task done) override {
      Post([this, job = std::move(job)]() mutable {
        w_.in_job_ = true;
        job();
        w_.in_job_ = false;
      });
      Post(std::move(done));
    }

   private:
    CallWorld& w_;
  };

  // Collects proposals in `proposed` and `controls`.
  class FakeWriter final : public WriteAdmission, public Proposer {
   public:
    explicit FakeWriter(CallWorld& world) : w_(world) {}
    Status WritesAllowed() const override { return w_.writes; }
    Status DeletesAllowed() const override { return w_.deletes.value_or(w_.writes); }
    double WritePressure() const override { return w_.view.Pressure(); }
    std::uint64_t SpareBytes() const override { return 0; }

    LogTime NextLogTime() const override { return LogTime(w_.shard.now); }
    std::optional<UnixTime> NextCollectionTime() const override {
      return w_.leader && w_.shard.wall_millis != 0 ? std::optional(TtlBase()) : std::nullopt;
    }
    UnixTime TtlBase() const override { return std::max(WallTime(), w_.State().collection_time()); }
    UnixTime WallTime() const override { return FromUnixMillis(w_.shard.wall_millis); }
    Status ProposeCalls(std::vector<CallTicket>& tickets) override {
      if (!w_.propose.ok()) return w_.propose;
      w_.proposed.push_back(std::move(tickets));
      return OkStatus();
    }
    Result<Position> Append(v1::Control control, ControlDone done) override {
      if (!w_.propose.ok()) return w_.propose;
      w_.controls.emplace_back(std::move(control), std::move(done));
      return Position{w_.State().applied_index().Next(), w_.shard.term};
    }
    void ProposeControl(v1::Control control, ControlDone done) override {
      if (!w_.propose.ok()) return done(w_.propose);
      w_.controls.emplace_back(std::move(control), std::move(done));
    }

   private:
    CallWorld& w_;
  };

  std::vector<UniqueFunction<void()>> later_;
  std::uint64_t last_id_ = 0;
  bool in_job_ = false;
  FakeClock clock_{now};
  FakeLoop loop_{*this};
  FakeWriter writer_{*this};
  ReplicaContext context_{clock_, loop_, loop_, log};

 public:
  Calls calls;  // It is constructed from the members above.
};

inline v1::Call GetCall(std::uint64_t value, std::string key, v1::Mode mode = v1::MODE_RW) {
  v1::GetArgs args;
  args.set_space("orders");
  args.set_key(std::move(key));
  v1::Call call;
  call.set_routing_value(value);
  call.set_mode(mode);
  call.set_function("get");
  call.set_args(args.SerializeAsString());
  return call;
}

inline v1::Call ScanCall(std::uint64_t value, const v1::ScanArgs& args) {
  v1::Call call;
  call.set_routing_value(value);
  call.set_function("scan");
  call.set_args(args.SerializeAsString());
  return call;
}

inline std::vector<std::string> KeysOf(const v1::ScanResult& page) {
  std::vector<std::string> out;
  for (const v1::Record& record : page.records()) out.push_back(record.key());
  return out;
}

}  // namespace etalon::storage::testing
