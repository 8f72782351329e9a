#include "engine/balance/order_taker.h"

#include <cmath>
#include <tuple>
#include <utility>

#include "engine/balance/key_order.h"
#include "engine/balance/parked_transfers.h"
#include "engine/store/data_bytes.h"
#include "engine/store/keys.h"
#include "engine/transfer/rate.h"
#include "placement/etalon.h"
#include "proto/wire.h"

namespace etalon::balance {
namespace {

constexpr std::uint32_t kDefaultMaxSending = 4;
// A set holds at most a hundredth of all buckets, within these bounds. Its freeze then affects
// about the same share of the writes, whatever the bucket count.
constexpr std::uint64_t kSetBuckets = 32;
constexpr std::uint64_t kMaxSetBuckets = 4096;
constexpr std::uint64_t kTableSetBytes = 64U << 20U;
constexpr std::size_t kMaxAvoided = 1024;
constexpr Duration kLockedRetry = std::chrono::seconds(1);
constexpr Duration kRebaseWish = std::chrono::seconds(5);
constexpr Duration kNewLeader = std::chrono::seconds(10);

bool IsFull(Reason reason) {
  return reason == Reason::kTooManyReceiving || reason == Reason::kTransferPending ||
         reason == Reason::kOverloaded;
}

std::string WeightsOf(const v1::Settings& settings) {
  std::string text;
  for (const v1::ShardSettings& shard : settings.shards()) {
    text += std::to_string(shard.uid()) + ' ' + std::to_string(shard.weight()) +
            (shard.locked() ? " locked\n" : "\n");
  }
  return text;
}

}  // namespace

OrderTaker::OrderTaker(const bucket::StateMachine& state, const store::Store& store,
                       const BucketMeter& meter, transfer::RebaseGate& gate, Random random,
                       OrderTakerOptions options)
    : state_(state),
      store_(store),
      meter_(meter),
      gate_(gate),
      random_(random),
      options_(options) {}

OrderTaker::~OrderTaker() = default;

Output OrderTaker::Step(SteadyTime now, const Input& input) {
  now_ = now;
  out_ = Output();
  std::visit([&](const auto& event) { Handle(event); }, input);
  if (ready()) Drive();
  return std::exchange(out_, {});
}

std::optional<double> OrderTaker::etalon() const {
  if (!standing_.etalon || standing_.settings_version < state_.settings().version()) {
    return std::nullopt;
  }
  return std::ldexp(*standing_.etalon, state_.level());
}

std::optional<double> OrderTaker::disbalance() const {
  const std::optional<double> target = etalon();
  if (!target) return std::nullopt;
  if (state_.settings().balance_by_bytes()) return standing_.disbalance;
  const v1::BucketCounts counts = state_.counts();
  return placement::DisbalanceRatio(counts.active() + counts.pinned() + counts.sending(), *target);
}

void OrderTaker::Handle(const RoleChanged& role) {
  if (role.leader == leader_ && role.term == term_) return;
  leader_ = role.leader;
  term_ = role.term;
  led_since_ = now_;
  peers_.Clear();
  standing_ = {};
  reported_level_.reset();
  issuer_ = ShardUid();
  issuer_term_ = Term();
  number_ = 0;
  routes_.clear();
  totals_.Clear();
  running_.clear();
  avoid_.clear();
  rebase_ = 0;
  weights_ = WeightsOf(state_.settings());
  reported_.clear();
  report_at_ = SteadyTime::max();
}

void OrderTaker::Handle(const Message& input) {
  if (!ready()) return;
  const v1::BalanceMessage& m = input.message;
  const ShardUid from(m.from_shard());
  if (!peers_.Admit(from, Term(m.from_term()))) return;
  if (m.has_query()) OnQuery(from, Term(m.from_term()), m.query());
  if (m.has_order()) OnOrder(from, Term(m.from_term()), m.order());
}

void OrderTaker::OnQuery(ShardUid from, Term term, const v1::BalanceQuery& query) {
  // Queries can be reordered, and a replaced rebalancer sends them until it gets the new settings.
  const bool newer = std::tuple(query.settings_version(), term, query.number()) >
                     std::tuple(standing_.settings_version, standing_.term, standing_.number);
  if (newer || now_ >= standing_.expires_at) {
    standing_ = {.settings_version = query.settings_version(),
                 .term = term,
                 .number = query.number(),
                 .etalon = std::nullopt,
                 .disbalance = query.disbalance(),
                 .expires_at = now_ + options_.etalon_ttl};
    if (query.has_etalon()) {
      standing_.etalon = std::ldexp(query.etalon(), -reported_level_.value_or(state_.level()));
    }
  }
  with_calls_ = query.with_calls();
  SendReport(from, query.number());
}

Status OrderTaker::CheckOrder(ShardUid from, const v1::BalanceOrder& order) const {
  if (order.routes().empty()) return OkStatus();  // to stop is always right
  const v1::Settings& settings = state_.settings();
  if (order.settings_version() != settings.version()) {
    return Aborted(Reason::kStaleTopology,
                   "the move order is for settings version " +
                       std::to_string(order.settings_version()) + ", but this shard has version " +
                       std::to_string(settings.version()),
                   {.number = settings.version()});
  }
  if (settings.rebalancer() != from.value()) {
    return FailedPrecondition(Reason::kInvalidCfg,
                              "the settings name another shard as the rebalancer");
  }
  if (order.level() < state_.level()) {
    return Aborted(Reason::kBucketOutOfRange, "this shard has advanced to level " +
                                                  std::to_string(state_.level()) +
                                                  " since the move was planned");
  }
  return OkStatus();
}

void OrderTaker::OnOrder(ShardUid from, Term term, const v1::BalanceOrder& order) {
  const bool same_issuer = from == issuer_ && term == issuer_term_;
  if (same_issuer && order.number() < number_) return;  // late
  if (same_issuer && order.number() == number_) return SendResult(from, number_, OkStatus());
  if (Status bad = CheckOrder(from, order); !bad.ok()) {
    return SendResult(from, order.number(), bad);
  }
  if (!same_issuer || number_ < order.first()) totals_.Clear();
  issuer_ = from;
  issuer_term_ = term;
  settings_version_ = SettingsVersion(order.settings_version());
  number_ = order.number();
  level_ = static_cast<std::uint8_t>(order.level());
  keep_ = order.keep();
  large_.assign(order.large().begin(), order.large().end());
  std::sort(large_.begin(), large_.end());
  std::map<ShardUid, Route> routes;
  for (const v1::BalanceRoute& r : order.routes()) {
    const ShardUid target(r.target());
    Route route{r.count(),
                r.limit(),
                false,
                now_,
                Backoff(options_.full_backoff, options_.full_cap),
                Backoff(options_.failure_backoff, options_.failure_cap)};
    route.named.assign(r.named().begin(), r.named().end());
    // A new plan does not make a target more willing.
    if (const auto old = routes_.find(target); old != routes_.end()) {
      route.careful = old->second.careful;
      route.try_at = old->second.try_at;
      route.full = old->second.full;
      route.failure = old->second.failure;
      route.start = old->second.start;
    }
    routes.emplace(target, std::move(route));
  }
  routes_ = std::move(routes);
  ordered_ = Left();
  Drive();
  SendResult(from, number_, OkStatus());
}

void OrderTaker::Handle(const Applied&) {
  if (!leader_) return;
  if (std::string weights = WeightsOf(state_.settings()); weights != weights_) {
    weights_ = std::move(weights);
    routes_.clear();
    out_.actions.push_back(CancelOrders{"the weights or locks of the shards have changed"});
  }
  const v1::BucketCounts counts = state_.counts();
  std::string now_true = std::to_string(state_.level()) + ' ' +
                         std::to_string(counts.active() + counts.sending()) + ' ' +
                         std::to_string(counts.pinned()) +
                         (state_.locked() || state_.busy_with_split() ? " locked" : "");
  if (now_true != reported_) {
    reported_ = std::move(now_true);
    report_at_ = std::min(report_at_, now_ + options_.report_delay);
  }
}

void OrderTaker::Handle(const Proposed& proposed) {
  if (proposed.token != rebase_) return;
  rebase_ = 0;
  if (!proposed.status.ok()) rebase_at_ = now_ + transfer::RetryPause(random_);
}

void OrderTaker::Handle(const OrderFinished& finished) {
  const auto it = running_.find(finished.order);
  if (it == running_.end()) return;
  const Running run = std::move(it->second);
  const std::uint64_t count = run.buckets.size();
  running_.erase(it);
  const auto route = routes_.find(run.target);
  totals_.set_bytes(totals_.bytes() + finished.bytes);
  if (finished.status.ok()) {
    totals_.set_moved(totals_.moved() + count);
    if (route != routes_.end()) {
      route->second.careful = false;
      route->second.full.Reset();
      route->second.failure.Reset();
    }
  } else {
    const Reason reason = finished.status.reason();
    // Cancelled ones are no failures: the plan they belonged to is gone.
    if (reason != Reason::kStaleTopology) {
      totals_.set_failed(totals_.failed() + count);
      (*totals_.mutable_failures())[std::string(
          reason == Reason::kNone ? CodeName(finished.status.code()) : ReasonName(reason))] +=
          count;
    }
    if (route != routes_.end()) {
      route->second.left += count;
      route->second.careful = true;
      Backoff& backoff = IsFull(reason) || reason == Reason::kTransferIsInProgress
                             ? route->second.full
                             : route->second.failure;
      route->second.try_at = now_ + backoff.Next(random_);
    }
    if (!IsFull(reason) && run.level == state_.level()) {
      // Another bucket may go well: one that fails must not hold up the rest.
      if (avoid_.size() >= kMaxAvoided) avoid_.clear();
      // What the leader before had begun to send is soon gone from the target.
      const bool soon = reason == Reason::kTransferIsInProgress && now_ - led_since_ < kNewLeader;
      const Duration longest = soon ? options_.full_cap : options_.failure_cap;
      for (const std::uint32_t bucket : run.buckets) {
        avoid_[bucket] = now_ + random_.Between(options_.failure_backoff, longest);
      }
    }
  }
  if (ready()) {
    Drive();
    SendResult(issuer_, number_, OkStatus());
  }
}

// ---- carrying out -------------------------------------------------------------------------------

void OrderTaker::Drive() {
  if (now_ >= standing_.expires_at) standing_.etalon.reset();
  if (standing_.etalon) WakeBy(standing_.expires_at);
  if (now_ >= report_at_) {
    report_at_ = SteadyTime::max();
    const ShardUid rebalancer(state_.settings().rebalancer());
    if (rebalancer) SendReport(rebalancer, 0);
  }
  if (report_at_ != SteadyTime::max()) WakeBy(report_at_);
  if (settings_version_.value() != state_.settings().version()) routes_.clear();
  if (Left() == 0) return;
  if (state_.level() > level_) {  // the numbers of the order are of another level: a new plan comes
    routes_.clear();
    return;
  }
  if (state_.level() < level_) return RaiseLevel();
  if (state_.locked() || state_.busy_with_split()) return WakeBy(now_ + kLockedRetry);
  BeginMoves();
}

void OrderTaker::RaiseLevel() {
  gate_.Want(level_, now_ + kRebaseWish);
  WakeBy(now_ + kRebaseWish / 2);
  if (rebase_ != 0 || !state_.outgoing().empty() || !state_.incoming().empty() ||
      !running_.empty()) {
    return;
  }
  if (now_ < rebase_at_) return WakeBy(rebase_at_);
  v1::Control control;
  control.mutable_rebase()->set_level(level_);
  rebase_ = next_order_++;
  out_.actions.push_back(Propose{rebase_, std::move(control)});
}

void OrderTaker::BeginMoves() {
  const std::uint32_t limit = state_.settings().max_sending();
  std::uint64_t slots = limit == 0 ? kDefaultMaxSending : limit;
  std::uint64_t used = 0;
  for (const auto& [id, x] : state_.outgoing()) {
    const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
    if (row && bucket::IsReadable(row->status)) ++used;
  }
  for (const auto& [order, run] : running_) {
    if (IsOnItsWay(run)) ++used;
  }
  std::uint64_t staying = Staying();
  std::uint64_t set_size = 0;  // the store is asked for it: only when a move can begin
  while (used < slots && staying > keep_) {
    const auto route = NextRoute();
    if (route == routes_.end()) return;
    if (set_size == 0) set_size = SetSize(slots);
    if (!route->second.start) AssignRuns();
    std::vector<std::uint32_t> buckets = PickFor(
        route->second,
        route->second.careful ? 1 : std::min({set_size, route->second.left, staying - keep_}));
    if (buckets.empty() && state_.settings().balance_by_bytes() && used == 0 && avoid_.empty()) {
      // Its buckets were pinned or moved manually, and no new plan is made until this order ends.
      route->second.left = 0;
      continue;
    }
    if (buckets.empty()) return;
    const std::uint64_t count = buckets.size();
    StartTransfer order;
    order.order = kOwnOrders | next_order_++;
    order.target = route->first;
    order.level = state_.level();
    order.buckets = buckets;
    order.settings_version = settings_version_;
    order.issuer = issuer_;
    order.issuer_term = issuer_term_;
    order.limit = route->second.limit;
    running_[order.order] = {route->first, state_.level(), std::move(buckets)};
    last_target_ = route->first;
    route->second.left -= count;
    ++used;
    staying -= count;
    out_.actions.push_back(std::move(order));
  }
  // It must keep the rest: the plan was made from a picture that is gone.
  if (staying <= keep_ && OnTheWay() == 0) routes_.clear();
}

std::map<ShardUid, OrderTaker::Route>::iterator OrderTaker::NextRoute() {
  auto it = routes_.upper_bound(last_target_);
  for (std::size_t i = 0; i < routes_.size(); ++i, ++it) {
    if (it == routes_.end()) it = routes_.begin();
    if (it->second.left == 0) continue;
    if (now_ >= it->second.try_at) return it;
    WakeBy(it->second.try_at);
  }
  return routes_.end();
}

std::uint64_t OrderTaker::SetSize(std::uint64_t slots) const {
  const std::uint64_t rows = std::max<std::uint64_t>(1, state_.rows().size());
  const std::uint64_t bytes = store::LiveDataBytes(store_) / rows;  // of a bucket
  const auto most = std::clamp<std::uint64_t>(state_.modulus() / 100, kSetBuckets, kMaxSetBuckets);
  const bool tables = options_.sends_tables && state_.version() >= kTableChunkFormat;
  // A set holds at most a second of the rate limit, so that the progress stays visible.
  const std::uint64_t set_bytes = transfer::LowerRate(
      tables ? kTableSetBytes : kSetBytes, state_.settings().max_transfer_bytes_per_second());
  const std::uint64_t fit = std::clamp<std::uint64_t>(set_bytes / (bytes + 1), 1, most);
  // Every slot gets work. Dividing only what is left would end the order with many tiny sets.
  return std::min(fit, (ordered_ + slots - 1) / slots);
}

void OrderTaker::AssignRuns() {
  for (auto& [target, route] : routes_) route.start = 0;
  auto route = routes_.begin();
  std::uint64_t left = route->second.left;
  VisitInKeyOrder(state_, 0, [&](std::uint32_t bucket) {
    if (!IsIdle(bucket) || IsLarge(bucket)) return true;
    while (left == 0) {
      if (++route == routes_.end()) return false;
      route->second.start = PlaceOfBucket(state_, bucket);
      left = route->second.left;
    }
    --left;
    return std::next(route) != routes_.end();
  });
}

bool OrderTaker::IsIdle(std::uint32_t bucket) const {
  const std::optional<bucket::Row> row = state_.FindRow(bucket);
  if (!row || row->status != bucket::RowStatus::kActive || row->transfer) return false;
  return std::none_of(running_.begin(), running_.end(), [&](const auto& r) {
    const std::vector<std::uint32_t>& buckets = r.second.buckets;
    return r.second.level == state_.level() &&
           std::binary_search(buckets.begin(), buckets.end(), bucket);
  });
}

bool OrderTaker::IsLarge(std::uint32_t bucket) const {
  return std::binary_search(large_.begin(), large_.end(), bucket);
}

std::vector<std::uint32_t> OrderTaker::PickFor(const Route& route, std::uint64_t count) {
  std::uint64_t ordinary = route.left;
  for (const std::uint32_t bucket : route.named) {
    if (!IsIdle(bucket)) continue;
    const auto avoided = avoid_.find(bucket);
    if (avoided == avoid_.end() || now_ >= avoided->second) return {bucket};
    WakeBy(avoided->second);
    if (--ordinary == 0) return {};
  }
  return PickBuckets(*route.start, std::min(count, ordinary));
}

std::vector<std::uint32_t> OrderTaker::PickBuckets(std::uint64_t start, std::uint64_t count) {
  for (auto it = avoid_.begin(); it != avoid_.end();) {
    it = now_ >= it->second ? avoid_.erase(it) : std::next(it);
  }
  std::vector<std::uint32_t> picked;
  VisitInKeyOrder(state_, start, [&](std::uint32_t bucket) {
    if (!IsIdle(bucket) || IsLarge(bucket)) return true;
    if (const auto avoided = avoid_.find(bucket); avoided != avoid_.end()) {
      WakeBy(avoided->second);
      return true;
    }
    picked.push_back(bucket);
    return picked.size() < count;
  });
  std::sort(picked.begin(), picked.end());
  return picked;
}

bool OrderTaker::IsOnItsWay(const Running& run) const {
  if (run.level != state_.level()) return false;
  const std::optional<bucket::Row> row = state_.FindRow(run.buckets.front());
  return row && row->status == bucket::RowStatus::kActive && !row->transfer;
}

std::uint64_t OrderTaker::Staying() const {
  const v1::BucketCounts counts = state_.counts();
  std::uint64_t owned = counts.active() + counts.pinned() + counts.sending();
  for (const auto& [id, x] : state_.outgoing()) {
    const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
    if (row && bucket::IsReadable(row->status)) owned -= x.set.size();
  }
  for (const auto& [order, run] : running_) {
    if (IsOnItsWay(run)) owned -= std::min<std::uint64_t>(owned, run.buckets.size());
  }
  return owned;
}

std::uint64_t OrderTaker::Left() const {
  std::uint64_t left = 0;
  for (const auto& [target, route] : routes_) left += route.left;
  return left;
}

std::uint64_t OrderTaker::OnTheWay() const {
  std::uint64_t buckets = 0;
  for (const auto& [order, run] : running_) {
    if (!IsParked(state_, run.buckets.front(), run.target)) buckets += run.buckets.size();
  }
  return buckets;
}

// ---- telling ------------------------------------------------------------------------------------

v1::BalanceReport OrderTaker::Report(std::uint64_t number) const {
  v1::BalanceReport report;
  const v1::BucketCounts counts = state_.counts();
  report.set_number(number);
  report.set_level(state_.level());
  report.set_buckets(counts.active() + counts.pinned() + counts.sending());
  report.set_pinned(counts.pinned());
  report.set_locked(state_.locked() || state_.busy_with_split());
  report.set_sending(static_cast<std::uint32_t>(state_.outgoing().size()));
  report.set_receiving(static_cast<std::uint32_t>(state_.incoming().size()));
  report.set_settings_version(state_.settings().version());
  report.set_store_bytes(store::LiveDataBytes(store_));
  meter_.Report(with_calls_, &report);
  report.set_unsettled(HasUnparkedTransfers(state_));
  for (const auto& [id, x] : state_.outgoing()) {
    const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
    if (!row || row->status == bucket::RowStatus::kGarbage) continue;
    v1::BalanceFlow& flow = *report.add_outgoing();
    *flow.mutable_id() = ToProto(id);
    flow.set_target(x.target.value());
    flow.set_buckets(x.set.size());
    flow.set_sent(row->status == bucket::RowStatus::kSent);
  }
  for (const auto& [id, x] : state_.incoming()) {
    const std::optional<bucket::Row> row = state_.FindRow(x.set.front().bucket);
    if (!row || row->status != bucket::RowStatus::kReceiving) continue;
    v1::BalanceFlow& flow = *report.add_incoming();
    *flow.mutable_id() = ToProto(id);
    flow.set_target(state_.shard().value());
    flow.set_buckets(x.set.size() << (state_.level() - x.level));
    flow.set_sent(x.prepared);
  }
  return report;
}

void OrderTaker::SendReport(ShardUid to, std::uint64_t number) {
  reported_level_ = state_.level();
  v1::BalanceMessage message;
  *message.mutable_report() = Report(number);
  Emit(to, std::move(message));
}

void OrderTaker::SendResult(ShardUid to, std::uint64_t number, const Status& status) {
  if (!to) return;
  v1::BalanceMessage message;
  v1::BalanceResult& result = *message.mutable_result();
  result = totals_;
  result.set_number(number);
  result.set_sequence(next_order_++);
  if (!status.ok()) *result.mutable_status() = ToProto(status);
  result.set_remaining(Left() + OnTheWay());
  result.set_finished(result.remaining() == 0);
  Emit(to, std::move(message));
}

void OrderTaker::Emit(ShardUid to, v1::BalanceMessage message) {
  message.set_from_shard(state_.shard().value());
  message.set_from_term(term_.value());
  message.set_to_shard(to.value());
  out_.actions.push_back(Send{to, std::move(message)});
}

}  // namespace etalon::balance
