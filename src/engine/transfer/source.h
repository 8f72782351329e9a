// All transfers that leave this shard: steps 0 to 9 of docs/internals/transfer.md at the source,
// and the split tasks.
//
// One machine per replica; it acts while the replica leads. Which transfers exist, and how far they
// are, it reads from the applied state; of its own it has the streams of the transfers
// that it opened or resumed, orders not opened yet, and what it waits for.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/random.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "engine/transfer/comparison.h"
#include "engine/transfer/io.h"
#include "engine/transfer/move_pace.h"
#include "engine/transfer/peers.h"
#include "engine/transfer/resolve.h"
#include "engine/transfer/stream.h"

namespace etalon::transfer {

// Stored functions that may still write to a bucket hold references. Local to the leader,
// implemented by the owner.
class RefCounter {
 public:
  virtual ~RefCounter() = default;
  // No new references on these buckets until OpenRw. The owner sends RefsReleased when the last one
  // goes.
  virtual void CloseRw(std::uint8_t level, const std::vector<std::uint32_t>& buckets) = 0;
  virtual bool Drained(std::uint8_t level, const std::vector<std::uint32_t>& buckets) const = 0;
  virtual void OpenRw(std::uint8_t level, const std::vector<std::uint32_t>& buckets) = 0;
};

struct SourceOptions {
  Duration reserve_timeout =
      std::chrono::seconds(3);  // the target does not answer a Reserve at all
  Duration progress_timeout = std::chrono::seconds(10);  // an open transfer without progress
  // A resumable one waits a second for each so many bytes that it would have to copy again.
  std::uint64_t bytes_per_waiting_second = 1 << 20;
  Duration max_progress_timeout = std::chrono::minutes(10);
  Duration trim_every = std::chrono::seconds(2);          // How often the journal is trimmed.
  Duration freeze_timeout = std::chrono::seconds(1);      // SENDING
  Duration max_freeze_timeout = std::chrono::seconds(5);  // The same for a large transfer.
  Duration drain_timeout = std::chrono::milliseconds(500);
  int drain_attempts = 5;
  Duration stuck_after = std::chrono::seconds(30);  // then the alert
  Duration hold_after_sent =
      std::chrono::seconds(1);  // held writes of a SENT that nobody confirms are let go
  // For so long the copies of others wait for a transfer whose buckets cannot be written.
  Duration close_first = std::chrono::milliseconds(100);
  // A copy that waits behind older ones gets a turn after this long.
  Duration longest_wait = std::chrono::seconds(5);
  std::uint64_t rate_unit = kRateUnit;
  StreamOptions stream;
  TableOptions tables;
};

class Source {
 public:
  // Everything outlives the machine. `gate` is shared with this replica's Target.
  Source(const bucket::StateMachine& state, const store::Store& store, RefCounter& refs,
         RebaseGate& gate, const Comparison& comparison, Random random, SourceOptions options = {});
  ~Source();

  Output Step(SteadyTime now, const Input& input);

  // From Observer, inside Apply, on the leader.
  void OnOpened(const bucket::Outgoing& transfer);
  void OnDataKey(std::uint32_t bucket, std::string_view store_key);
  void OnDataRange(std::uint32_t bucket, const store::KeyRange& range);

  MovePace& pace() { return pace_; }
  const TableOutbox& outbox() const { return outbox_; }

  // Transfers that use a send slot: before SENT, orders that are not opened yet included.
  std::uint32_t slots_in_use() const;
  // Outgoing transfers with phase and what they wait for, for Info.
  std::vector<v1::TransferInfo> Describe(SteadyTime now) const;
  std::optional<v1::MoveStatus> DescribeMoves(SteadyTime now) const;

 private:
  // An order without OPEN yet: it costs nobody anything.
  struct Job {
    StartTransfer order;
    std::string split_task;
    std::vector<bucket::BucketEpoch> set;
    std::uint64_t bytes = 0;
    SteadyTime give_up_at;
    SteadyTime send_at;
    Backoff backoff;
    Token open = 0;  // proposed
  };
  struct Transfer;
  struct SplitDriver;
  using Jobs = std::map<std::uint64_t, Job>;

  bool ready() const { return leader_ && state_.applied_term() == term_; }
  // Whether buckets may go there now: a lock of either side forbids it, and a split all but its
  // own.
  Status CheckLocks(ShardUid target, std::string_view split_task) const;
  Duration MaxFreeze() const;
  // Whether this leader may continue a transfer that an earlier one opened.
  bool MayResume(const bucket::Outgoing& x) const;
  std::uint64_t EstimateBytes(std::uint8_t level, const std::vector<std::uint32_t>& buckets) const;

  // source.cc: events and orders
  void Handle(const RoleChanged& role);
  void Handle(const Message& message);
  void Handle(const Proposed& proposed);
  void Handle(const StartTransfer& order);
  void Handle(const CancelOrders& cancel);
  void Handle(const Suspicion&) {}
  void Handle(const ReadDone& done);
  void Handle(const Applied&) {}
  void Handle(const Wake&) {}
  void Handle(const RefsReleased&) {}
  void OnReserveReply(ShardUid from, std::uint32_t format, const v1::ReserveReply& reply);
  void OnProgress(ShardUid from, const v1::Progress& progress);
  void OnReceiving(const bucket::Outgoing& x, Transfer& t, const v1::Progress& progress);
  void StartStream(const bucket::Outgoing& x, Transfer& t, const v1::Progress& from);
  Stream* StreamOf(std::uint32_t bucket);  // Null unless this leader is copying the bucket.
  void OnAnswer(ShardUid from, const v1::Answer& answer);
  void OnNotLeader(ShardUid peer);
  Status CheckOrder(const StartTransfer& order, std::string_view split_task,
                    const Job* self) const;  // step 0
  void AddJob(StartTransfer order, std::string split_task);
  void DriveJobs();
  Jobs::iterator FinishJob(Jobs::iterator job, Status status);

  // source_drive.cc: transfers from OPEN on
  void DriveTransfers();
  void Drive(const bucket::Outgoing& x, Transfer& t);
  void DriveOpen(const bucket::Outgoing& x, Transfer& t);
  void DriveSending(const bucket::Outgoing& x, Transfer& t);
  void DriveSent(const bucket::Outgoing& x, Transfer& t);
  void ResumeFreeze(const bucket::Outgoing& x, Transfer& t);
  void RepeatStart(const bucket::Outgoing& x, Transfer& t);
  void Hold(const bucket::Outgoing& x, Transfer& t);
  void ContinueCopy(const bucket::Outgoing& x, Transfer& t);
  void PumpStream(const bucket::Outgoing& x, Transfer& t, bool may_begin_round);
  SteadyTime WaitsForOthersUntil(const Transfer& t) const;
  Duration ProgressTimeout(const bucket::Outgoing& x) const;
  Duration FreezeTimeout(const bucket::Outgoing& x) const;
  void TrimJournal(const bucket::Outgoing& x, Transfer& t);
  void SetPaused(const TransferId& id, Transfer& t, bool paused);
  void StopDraining(Transfer& t);
  void AskAboutSent(const bucket::Outgoing& x, Transfer& t);
  void JudgeRemoved(const bucket::Outgoing& x, Transfer& t);
  void Release(const TransferId& id, Transfer& t, std::optional<ShardUid> moved);
  void Vanished(const TransferId& id, Transfer& t);

  // source_split.cc
  void DriveSplits();
  void DriveSplit(const bucket::SplitTask& task, SplitDriver& driver);
  void SplitFailed(const std::string& task, const Status& why);

  Token ProposeControl(v1::Control control);
  void ProposeStep(const TransferId& id, Transfer& t, v1::TransferStep::Kind kind,
                   std::string_view why = {});
  void Emit(ShardUid to, v1::TransferMessage message, Lane lane = Lane::kControl);
  void SendActivate(const bucket::Outgoing& x);
  void Ask(ShardUid peer, const bucket::Outgoing& x);
  void WakeBy(SteadyTime when) { out_.wake_at = std::min(out_.wake_at, when); }

  const bucket::StateMachine& state_;
  const store::Store& store_;
  RefCounter& refs_;
  RebaseGate& gate_;
  const Comparison& comparison_;
  Random random_;
  SourceOptions options_;

  bool leader_ = false;
  Term term_;
  std::uint64_t next_number_ = 1;  // of tokens, reservations and questions
  PeerTerms peers_;
  AlertBook alerts_;
  MovePace pace_{options_.rate_unit};
  TableOutbox outbox_{options_.tables};
  MoveMeter moves_;
  Jobs jobs_;                           // by the number of their reservation
  std::map<ShardUid, Window> windows_;  // They outlive their streams.
  std::map<TransferId, Transfer> transfers_;
  std::map<std::string, SplitDriver> splits_;

  // Of the step that runs.
  SteadyTime now_;
  bool confirmed_ = false;
  Output out_;
};

}  // namespace etalon::transfer
