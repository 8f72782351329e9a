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

class CallWorld : public CallHost, public ReadPool, public Clock {
 public:
  explicit CallWorld(std::uint32_t bucket_count = buckets::kBuckets)
      : CallWorld(buckets::TestForm(buckets::kA, bucket_count)) {}
  explicit CallWorld(const v1::FormRequest& form, std::uint64_t max_request_ids = 1'000'000,
                     CallLimits limits = {})
      : shard(form), calls(*this, stats, Random(1), max_request_ids, limits) {}

  // ---- the test's side ----
  // Sends the call and returns its ID.
  std::uint64_t Send(v1::Call call) {
    call.set_id(++last_id_);
    calls.Handle("router", call.SerializeAsString(), callers_topology);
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

  // ---- CallHost ----
  SteadyTime Now() const override { return now; }
  const Clock& TimeSource() const override { return *this; }
  void OnRefsReleased() override { ++refs_released; }
  Logger& Log() override { return log; }
  LogTime NextLogTime() const override { return LogTime(shard.now); }
  std::optional<UnixTime> NextCollectionTime() const override {
    return leader && shard.wall_millis != 0 ? std::optional(TtlBase()) : std::nullopt;
  }
  UnixTime TtlBase() const override {
    return std::max(FromUnixMillis(shard.wall_millis), shard.sm->collection_time());
  }
  UnixTime WallTime() const override { return FromUnixMillis(shard.wall_millis); }
  const bucket::StateMachine& State() const override { return *shard.sm; }
  const store::Store& Store() const override { return view; }
  ReadPool& Readers() override { return *this; }
  bool IsLeader() const override { return leader; }
  Status NotLeader() const override {
    return Unavailable(Reason::kNonMaster, "not the leader", {.leader = "s-1", .term = Term(7)});
  }
  Status WritesAllowed() const override { return writes; }
  Status DeletesAllowed() const override { return deletes.value_or(writes); }
  Duration Staleness() const override { return staleness; }
  bool Replaying() const override { return false; }
  bool HasLease() const override { return barriers_open; }
  void ReadBarrier(Deadline, UniqueFunction<void(Status)> done) override {
    if (!barriers_open) return barriers.push_back(std::move(done));
    done(OkStatus());
  }
  Status ProposeCalls(std::vector<CallTicket>& tickets) override {
    if (!propose.ok()) return propose;
    proposed.push_back(std::move(tickets));
    return OkStatus();
  }
  void Reply(const CallTicket& ticket, const Status& status, std::string result) override {
    if (ticket.sink) return (*ticket.sink)(status, std::move(result));
    EXPECT_TRUE(answers.emplace(ticket.id, Answer{status, std::move(result)}).second)
        << "a second answer to call " << ticket.id;
  }
  bool MayReply(const NodeName&) const override { return replies_fit; }
  void Later(UniqueFunction<void()> task) override { later_.push_back(std::move(task)); }
  void LaterAt(SteadyTime when, UniqueFunction<void()> task) override {
    timers.emplace(when, std::move(task));
  }
  // ---- ReadPool ----
  void Run(ReadPriority, Task job, Task done) override {
    Later([this, job = std::move(job)]() mutable {
      in_job_ = true;
      job();
      in_job_ = false;
    });
    Later(std::move(done));
  }

  buckets::Shard shard;
  StoreOfCalls view{shard.store};
  TopologyVersion callers_topology;
  SteadyTime now{std::chrono::seconds(1000)};
  bool leader = true;
  Status writes;
  std::optional<Status> deletes;
  Status propose;
  Duration staleness{};
  bool barriers_open = true;
  bool replies_fit = true;
  int refs_released = 0;
  std::vector<UniqueFunction<void(Status)>> barriers;
  std::vector<std::vector<CallTicket>> proposed;
  std::map<std::uint64_t, Answer> answers;
  std::multimap<SteadyTime, UniqueFunction<void()>> timers;
  Stats stats;
  LogEvents log;
  Calls calls;

 private:
  std::vector<UniqueFunction<void()>> later_;
  std::uint64_t last_id_ = 0;
  bool in_job_ = false;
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
