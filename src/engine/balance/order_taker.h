// Carries out the rebalancer's orders at one shard: picks buckets, feeds the Source, reports. Acts
// while this replica leads.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "engine/balance/bucket_meter.h"
#include "engine/balance/io.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "engine/transfer/peers.h"

namespace etalon::balance {

// Small buckets move in sets of about so many bytes: a transfer costs the same log entries whatever
// its size.
inline constexpr std::uint64_t kSetBytes = 4u << 20;

struct OrderTakerOptions {
  Duration report_delay = std::chrono::milliseconds(50);  // from a change to the report of it
  Duration full_backoff =
      std::chrono::milliseconds(20);  // after TOO_MANY_RECEIVING; grows to full_cap, jittered
  Duration full_cap = std::chrono::milliseconds(500);
  Duration failure_backoff = std::chrono::milliseconds(200);
  Duration failure_cap = std::chrono::seconds(10);
  // The etalon is forgotten after so long without a query. That exceeds two rounds of the
  // rebalancer.
  Duration etalon_ttl = std::chrono::seconds(25);
  bool sends_tables = false;  // Sets are then larger, so that they fill several tables.
};

class OrderTaker {
 public:
  OrderTaker(const bucket::StateMachine& state, const store::Store& store, const BucketMeter& meter,
             transfer::RebaseGate& gate, Random random, OrderTakerOptions options = {});
  ~OrderTaker();

  Output Step(SteadyTime now, const Input& input);

  // At this shard's level. Only a leader knows it, and only while the rebalancer keeps sending it
  // for the current settings.
  std::optional<double> etalon() const;
  // A ratio, of the buckets owned now unless the settings balance bytes. Known if the etalon is.
  std::optional<double> disbalance() const;

 private:
  // The figures of the newest query.
  struct Standing {
    std::uint64_t settings_version = 0;
    Term term;
    std::uint64_t number = 0;
    std::optional<double> etalon;  // At level 0.
    double disbalance = 0;
    SteadyTime expires_at;
  };
  struct Route {
    std::uint64_t left = 0;  // not begun yet
    std::uint64_t limit = 0;
    bool careful = false;  // the last transfer failed: one bucket at a time
    SteadyTime try_at;
    Backoff full;
    Backoff failure;
    std::optional<std::uint64_t> start =
        std::nullopt;                       // The place where its run of buckets begins.
    std::vector<std::uint32_t> named = {};  // The large buckets that go to this target.
  };
  struct Running {
    ShardUid target;
    std::uint8_t level = 0;
    std::vector<std::uint32_t> buckets;  // sorted
  };

  bool ready() const { return leader_ && state_.applied_term() == term_; }
  void Handle(const RoleChanged& role);
  void Handle(const Message& message);
  void Handle(const Applied&);
  void Handle(const Wake&) {}
  void Handle(const Proposed& proposed);
  void Handle(const OrderOpened&) {}
  void Handle(const OrderFinished& finished);
  void OnQuery(ShardUid from, Term term, const v1::BalanceQuery& query);
  void OnOrder(ShardUid from, Term term, const v1::BalanceOrder& order);
  Status CheckOrder(ShardUid from, const v1::BalanceOrder& order) const;

  void Drive();
  void BeginMoves();
  void RaiseLevel();
  std::map<ShardUid, Route>::iterator NextRoute();
  // So many buckets go in one transfer: its log entries and messages are paid once for all.
  std::uint64_t SetSize(std::uint64_t slots) const;
  // Gives each route its own run of adjacent buckets.
  void AssignRuns();
  bool IsIdle(std::uint32_t bucket) const;
  bool IsLarge(std::uint32_t bucket) const;
  // Returns them sorted, and fewer if there are no more.
  std::vector<std::uint32_t> PickBuckets(std::uint64_t start, std::uint64_t count);
  // Returns one of the route's named buckets, or else up to `count` ordinary ones.
  std::vector<std::uint32_t> PickFor(const Route& route, std::uint64_t count);
  // Whether the state does not show it yet: OPEN is not applied.
  bool IsOnItsWay(const Running& run) const;
  // What stays here if every transfer that has begun succeeds.
  std::uint64_t Staying() const;
  std::uint64_t Left() const;
  std::uint64_t OnTheWay() const;  // in all running orders that are not parked
  v1::BalanceReport Report(std::uint64_t number) const;
  void SendReport(ShardUid to, std::uint64_t number);
  void SendResult(ShardUid to, std::uint64_t number, const Status& status);
  void Emit(ShardUid to, v1::BalanceMessage message);
  void WakeBy(SteadyTime when) { out_.wake_at = std::min(out_.wake_at, when); }

  const bucket::StateMachine& state_;
  const store::Store& store_;
  const BucketMeter& meter_;
  transfer::RebaseGate& gate_;
  Random random_;
  OrderTakerOptions options_;
  bool leader_ = false;
  Term term_;
  SteadyTime led_since_;

  transfer::PeerTerms peers_;
  Standing standing_;
  std::optional<std::uint8_t> reported_level_;  // The rebalancer sends the etalon at this level.
  bool with_calls_ = false;                     // As in the last query.

  // The order that is being carried out.
  ShardUid issuer_;
  Term issuer_term_;
  SettingsVersion settings_version_;
  std::uint64_t number_ = 0;
  std::uint8_t level_ = 0;
  std::uint64_t keep_ = 0;
  std::uint64_t ordered_ = 0;         // The buckets of all routes at the start.
  std::vector<std::uint32_t> large_;  // Sorted. They move only if a route names them.
  std::map<ShardUid, Route> routes_;
  ShardUid last_target_;      // they take turns
  v1::BalanceResult totals_;  // since the issuer began to run

  std::map<transfer::OrderId, Running> running_;
  std::map<std::uint32_t, SteadyTime> avoid_;  // buckets that failed lately
  std::uint64_t next_order_ = 1;               // of orders, proposals and results
  transfer::Token rebase_ = 0;
  SteadyTime rebase_at_;  // not before
  std::string weights_;   // of the settings: a change cancels what the rebalancer planned
  std::string reported_;  // what the rebalancer should know by now
  SteadyTime report_at_ = SteadyTime::max();

  SteadyTime now_;
  Output out_;
};

}  // namespace etalon::balance
