// Drives the transfer machines of one replica. This is the "owner" that io.h describes: it
// steps the machines, keeps their timers, confirms leadership for them, and passes their actions to
// a Host. The storage process and the engine's tests differ only in that Host.
//
// A driver belongs to one StateMachine; restoring a snapshot requires a new driver. Core executor
// only.
#pragma once

#include <cstdint>
#include <vector>

#include "common/random.h"
#include "common/unique_function.h"
#include "engine/transfer/comparison.h"
#include "engine/transfer/io.h"
#include "engine/transfer/source.h"
#include "engine/transfer/stepping.h"
#include "engine/transfer/target.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/read_pool.h"
#include "env/task_scope.h"

namespace etalon::transfer {

using Event = decltype(Input::event);

class Driver {
 public:
  // The replica's log, network and clients. A method may call back into the driver.
  class Host {
   public:
    virtual ~Host() = default;
    // True if this replica leads and has applied an entry of its term.
    virtual bool IsLeader() const = 0;
    virtual bool HasLease() const = 0;
    // Confirms leadership without a lease. `done` is called once, possibly before this returns.
    virtual void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) = 0;
    // Appends `control` to the log. `done` gets the outcome (without a token), possibly before this
    // returns. It is not called if leadership is lost while the outcome is unknown.
    virtual void ProposeControl(v1::Control control, UniqueFunction<void(Proposed)> done) = 0;
    // Disk space that incoming transfers may use.
    virtual std::uint64_t SpareBytes() const = 0;

    // The actions of the same names in io.h.
    virtual void OnSend(Send send) = 0;
    virtual void OnHoldWrites(const HoldWrites& hold) = 0;
    virtual void OnReleaseWrites(const ReleaseWrites& release) = 0;
    virtual void OnPauseWrites(const PauseWrites& pause) = 0;
    virtual void OnOrderOpened(const OrderOpened& opened) = 0;
    virtual void OnOrderFinished(const OrderFinished& finished) = 0;
    virtual void OnAlert(const Alert& alert) = 0;
  };

  // Everything referenced here must outlive the driver.
  struct Context {
    const Clock& clock;
    Executor& executor;
    const bucket::StateMachine& state;
    const store::Store& store;
    ReadPool& readers;
  };

  // Each machine gets a fork of `random`.
  Driver(const Context& context, Host& host, RefCounter& refs, Random& random,
         const SourceOptions& source_options = {}, const TargetOptions& target_options = {});

  void OnRole(const RoleChanged& role);
  // Called on the leader after each group of applied entries.
  void OnApplied();
  // A message that needs confirmed leadership waits for a read barrier if there is no lease, and is
  // dropped if the barrier fails.
  void OnMessage(v1::TransferMessage message);
  // For StartTransfer, CancelOrders and RefsReleased.
  void ToSource(Event event);
  void OnSuspicion(Suspicion suspicion);

  Source& source() { return source_; }
  const Source& source() const { return source_; }
  const Comparison& comparison() const { return comparison_; }
  Target& target() { return target_; }
  // Outgoing transfers first, then incoming ones.
  std::vector<v1::TransferInfo> Describe() const;

  // ---- Shared with the drivers of machines that are built on these. ----
  const Context& context() const { return context_; }
  RebaseGate& gate() { return gate_; }
  StepQueue& steps() { return steps_; }
  // Submits a machine's proposal. `done` gets the outcome with the proposal's token, unless
  // leadership is lost first; the machine then forgets the proposal on RoleChanged.
  void Submit(Propose propose, UniqueFunction<void(Proposed)> done);

 private:
  // The driver's state for one machine.
  struct Slot {
    explicit Slot(Driver& driver);
    WakeTimer wake;
    bool confirming = false;  // A read barrier for Output::want_confirmation is in flight.
  };

  void Step(Slot& slot, Input input);
  void Execute(Slot& slot, Action action);
  void Deliver(v1::TransferMessage message, bool confirmed);
  void Confirm(Slot& slot);
  Deadline ConfirmationDeadline() const;

  const Context context_;
  Host& host_;
  RebaseGate gate_;
  Comparison comparison_;
  Source source_;
  Target target_;
  StepQueue steps_;
  Slot comparison_slot_{*this};
  Slot source_slot_{*this};
  Slot target_slot_{*this};
  TaskScope tasks_;
};

}  // namespace etalon::transfer
