#include "engine/balance/driver.h"

#include <utility>
#include <variant>

namespace etalon::balance {

Driver::Driver(transfer::Driver& transfers, Host& host, Random& random)
    : transfers_(transfers),
      host_(host),
      meter_(transfers.context().state, transfers.context().store),
      rebalancer_(transfers.context().state, random.Fork()),
      order_taker_(transfers.context().state, transfers.context().store, meter_, transfers.gate(),
                   random.Fork(),
                   {.sends_tables = transfers.source().outbox().options().format != nullptr}),
      rebalancer_wake_(transfers.context().executor,
                       [this] { Step(Machine::kRebalancer, Wake{}); }),
      order_taker_wake_(transfers.context().executor,
                        [this] { Step(Machine::kOrderTaker, Wake{}); }) {}

void Driver::OnMessage(const v1::BalanceMessage& message) {
  if (IsForOrderTaker(message)) Step(Machine::kOrderTaker, Message{message});
  if (IsForRebalancer(message)) Step(Machine::kRebalancer, Message{message});
}

void Driver::StepBoth(const Input& input) {
  Step(Machine::kOrderTaker, input);
  Step(Machine::kRebalancer, input);
}

void Driver::Step(Machine machine, Input input) {
  transfers_.steps().Run([this, machine, input = std::move(input)] {
    const SteadyTime now = transfers_.context().clock.Now();
    const bool rebalancer = machine == Machine::kRebalancer;
    Output output = rebalancer ? rebalancer_.Step(now, input) : order_taker_.Step(now, input);
    for (Action& action : output.actions) Execute(machine, std::move(action));
    (rebalancer ? rebalancer_wake_ : order_taker_wake_).Set(output.wake_at);
  });
}

void Driver::Execute(Machine machine, Action action) {
  if (const auto* send = std::get_if<Send>(&action)) {
    if (send->to == transfers_.context().state.shard()) return OnMessage(send->message);
    host_.OnBalanceSend(*send);
  } else if (auto* start = std::get_if<StartTransfer>(&action)) {
    host_.OnBalanceOrder(std::move(*start));
  } else if (auto* cancel = std::get_if<CancelOrders>(&action)) {
    host_.OnBalanceOrder(std::move(*cancel));
  } else if (auto* propose = std::get_if<Propose>(&action)) {
    transfers_.Submit(std::move(*propose),
                      [this, machine](Proposed outcome) { Step(machine, std::move(outcome)); });
  } else {
    host_.OnBalanceAlert(std::get<Alert>(action));
  }
}

}  // namespace etalon::balance
