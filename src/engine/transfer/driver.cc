#include "engine/transfer/driver.h"

#include <chrono>
#include <utility>
#include <variant>

namespace etalon::transfer {

Driver::Slot::Slot(Driver& driver)
    : wake(driver.context_.executor, [this, &driver] {
        driver.Step(*this, {driver.host_.IsLeader() && driver.host_.HasLease(), Wake{}});
      }) {}

Driver::Driver(const Context& context, Host& host, RefCounter& refs, Random& random,
               const SourceOptions& source_options, const TargetOptions& target_options)
    : context_(context),
      host_(host),
      comparison_(context.state, random.Fork()),
      source_(context.state, context.store, refs, gate_, comparison_, random.Fork(),
              source_options),
      target_(
          context.state, [&host] { return host.SpareBytes(); }, gate_, random.Fork(),
          target_options) {}

void Driver::OnRole(const RoleChanged& role) {
  const bool confirmed = role.leader && host_.HasLease();
  Step(comparison_slot_, {confirmed, role});
  Step(source_slot_, {confirmed, role});
  Step(target_slot_, {confirmed, role});
}

void Driver::OnApplied() {
  const bool confirmed = host_.HasLease();
  Step(comparison_slot_, {confirmed, Applied{}});
  Step(source_slot_, {confirmed, Applied{}});
  Step(target_slot_, {confirmed, Applied{}});
}

void Driver::OnMessage(v1::TransferMessage message) {
  const bool lease = host_.HasLease();
  if (lease || !NeedsConfirmation(message)) return Deliver(std::move(message), lease);
  host_.ReadBarrier(ConfirmationDeadline(),
                    tasks_.Bind([this, waiting = std::move(message)](const Status& status) mutable {
                      if (status.ok()) Deliver(std::move(waiting), true);
                    }));
}

void Driver::Deliver(v1::TransferMessage message, bool confirmed) {
  const ShardUid self = context_.state.shard();
  if (IsForComparison(message)) {
    Step(comparison_slot_, {confirmed, Message{message}});
    // The source may have waited for this answer.
    if (message.has_answer()) Step(source_slot_, {confirmed, Wake{}});
  }
  if (IsForSource(message, self)) Step(source_slot_, {confirmed, Message{message}});
  if (IsForTarget(message, self)) Step(target_slot_, {confirmed, Message{std::move(message)}});
}

void Driver::ToSource(Event event) { Step(source_slot_, {host_.HasLease(), std::move(event)}); }

void Driver::OnSuspicion(Suspicion suspicion) { Step(comparison_slot_, {false, suspicion}); }

std::vector<v1::TransferInfo> Driver::Describe() const {
  auto transfers = source_.Describe(context_.clock.Now());
  for (auto& incoming : target_.Describe()) transfers.push_back(std::move(incoming));
  return transfers;
}

void Driver::Submit(Propose propose, UniqueFunction<void(Proposed)> done) {
  if (!host_.IsLeader()) return;
  host_.ProposeControl(
      std::move(propose.control),
      tasks_.Bind([token = propose.token, done = std::move(done)](Proposed outcome) mutable {
        outcome.token = token;
        done(std::move(outcome));
      }));
}

void Driver::Step(Slot& slot, Input input) {
  steps_.Run([this, &slot, input = std::move(input)] {
    const SteadyTime now = context_.clock.Now();
    Output output = &slot == &source_slot_   ? source_.Step(now, input)
                    : &slot == &target_slot_ ? target_.Step(now, input)
                                             : comparison_.Step(now, input);
    for (Action& action : output.actions) Execute(slot, std::move(action));
    slot.wake.Set(output.wake_at);
    if (output.want_confirmation) Confirm(slot);
  });
}

void Driver::Execute(Slot& slot, Action action) {
  if (auto* propose = std::get_if<Propose>(&action)) {
    Submit(std::move(*propose), [this, &slot](Proposed outcome) {
      Step(slot, {host_.HasLease(), std::move(outcome)});
    });
  } else if (auto* send = std::get_if<Send>(&action)) {
    host_.OnSend(std::move(*send));
  } else if (const auto* hold = std::get_if<HoldWrites>(&action)) {
    host_.OnHoldWrites(*hold);
  } else if (const auto* release = std::get_if<ReleaseWrites>(&action)) {
    host_.OnReleaseWrites(*release);
  } else if (const auto* pause = std::get_if<PauseWrites>(&action)) {
    host_.OnPauseWrites(*pause);
  } else if (auto* read = std::get_if<StartRead>(&action)) {
    context_.readers.Run(read->priority, std::move(read->job),
                         tasks_.Bind([this, token = read->token] { ToSource(ReadDone{token}); }));
  } else if (const auto* opened = std::get_if<OrderOpened>(&action)) {
    host_.OnOrderOpened(*opened);
  } else if (const auto* finished = std::get_if<OrderFinished>(&action)) {
    host_.OnOrderFinished(*finished);
  } else if (const auto* suspicion = std::get_if<Suspicion>(&action)) {
    OnSuspicion(*suspicion);
  } else {
    host_.OnAlert(std::get<Alert>(action));
  }
}

void Driver::Confirm(Slot& slot) {
  if (std::exchange(slot.confirming, true)) return;
  host_.ReadBarrier(ConfirmationDeadline(), tasks_.Bind([this, &slot](const Status& status) {
    // The barrier may fail immediately, and the machine then asks again. Posting
    // the step keeps that from becoming a loop within one task.
    context_.executor.Post(tasks_.Bind([this, &slot, ok = status.ok()] {
      slot.confirming = false;
      Step(slot, {ok && host_.IsLeader(), Wake{}});
    }));
  }));
}

// After this deadline the input is dropped, and its sender retries.
Deadline Driver::ConfirmationDeadline() const {
  return Deadline::After(context_.clock.Now(), std::chrono::seconds(2));
}

}  // namespace etalon::transfer
