// Drives the Rebalancer and the OrderTaker of one replica. It shares the step queue, the rebase
// gate and the log of the replica's transfer::Driver. The owner reports role
// changes and applied entries to the transfer driver first, and destroys the two drivers together.
// Core executor only.
#pragma once

#include "common/random.h"
#include "engine/balance/bucket_meter.h"
#include "engine/balance/io.h"
#include "engine/balance/order_taker.h"
#include "engine/balance/rebalancer.h"
#include "engine/transfer/driver.h"
#include "engine/transfer/stepping.h"

namespace etalon::balance {

class Driver {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    // A message for another shard. The driver delivers messages for its own shard itself.
    virtual void OnBalanceSend(const Send& send) = 0;
    // StartTransfer or CancelOrders, for transfer::Driver::ToSource. The host reports the progress
    // of these orders (see IsOwnOrder) through OnOrderProgress.
    virtual void OnBalanceOrder(transfer::Event order) = 0;
    virtual void OnBalanceAlert(const Alert& alert) = 0;
  };

  // Each machine gets a fork of `random`.
  Driver(transfer::Driver& transfers, Host& host, Random& random);

  void OnRole(const RoleChanged& role) { StepBoth(role); }
  // Called on the leader after each group of applied entries.
  void OnApplied() { StepBoth(Applied{}); }
  void OnMessage(const v1::BalanceMessage& message);
  void OnOrderProgress(const OrderOpened& opened) { Step(Machine::kOrderTaker, opened); }
  void OnOrderProgress(const OrderFinished& finished) { Step(Machine::kOrderTaker, finished); }

  const Rebalancer& rebalancer() const { return rebalancer_; }
  const OrderTaker& order_taker() const { return order_taker_; }
  // The owner ticks it, on every replica.
  BucketMeter& meter() { return meter_; }
  const BucketMeter& meter() const { return meter_; }

 private:
  enum class Machine : unsigned char { kRebalancer, kOrderTaker };

  void StepBoth(const Input& input);
  void Step(Machine machine, Input input);
  void Execute(Machine machine, Action action);

  transfer::Driver& transfers_;
  Host& host_;
  BucketMeter meter_;
  Rebalancer rebalancer_;
  OrderTaker order_taker_;
  transfer::WakeTimer rebalancer_wake_;
  transfer::WakeTimer order_taker_wake_;
};

}  // namespace etalon::balance
