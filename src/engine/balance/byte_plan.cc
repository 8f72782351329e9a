#include "engine/balance/byte_plan.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "placement/etalon.h"

namespace etalon::balance {
namespace {

// A bucket is large if it has this part of its shard's bytes, or twice the shard's mean.
constexpr double kLargePart = 0.02;
// A large bucket does not move to gain less than this part of a share.
constexpr double kShareSlack = 0.02;
// Empty buckets need some size, or a drain would not spread them.
constexpr double kMinPadding = 0.01;

double Real(std::uint64_t n) { return static_cast<double>(n); }

class BytePlanner {
 public:
  BytePlanner(const std::vector<SizedShard>& shards, std::uint8_t level) : loads_(shards.size()) {
    plan_.shards.resize(shards.size());
    double bytes = 0, buckets = 0, weights = 0;
    for (std::size_t i = 0; i < shards.size(); ++i) {
      if (shards[i].report == nullptr) continue;
      loads_[i].weight = shards[i].weight;
      loads_[i].parts = std::uint64_t{1} << (level - shards[i].report->level());
      plan_.shards[i].buckets = shards[i].report->buckets() * loads_[i].parts;
      bytes += Real(shards[i].report->largest().total());
      buckets += Real(plan_.shards[i].buckets);
      weights += shards[i].weight;
      if (shards[i].weight > 0) targets_.push_back(i);
    }
    plan_.padding =
        std::max(bytes * kMinPadding, Real(kMinBytesPerShard * targets_.size()) - bytes) /
        std::max(buckets, 1.0);
    for (std::size_t i = 0; i < shards.size(); ++i) {
      if (plan_.shards[i].buckets > 0) AddBuckets(i, *shards[i].report);
      total_ += plan_.shards[i].bytes;
    }
    for (Load& load : loads_) load.share = total_ * load.weight / weights;
    std::stable_sort(large_.begin(), large_.end(),
                     [](const Large& a, const Large& b) { return a.bytes > b.bytes; });
  }

  // Without `move_large`, large buckets leave only the shards of weight 0. Returns the sum of the
  // squared relative deviations from the shares, weighted by share.
  double Run(bool move_large) {
    if (total_ == 0) return 0;
    for (const Large& large : large_) {
      const bool stays = !move_large && loads_[large.shard].weight > 0;
      const std::size_t target = stays ? large.shard : Place(large);
      loads_[target].placed += large.bytes;
      if (target != large.shard) Add({large.shard, target, 1, large.bucket}, large.bytes);
    }
    SetGoals();
    for (std::size_t i = 0; i < loads_.size(); ++i) ShedOrdinary(i);
    double error = 0;
    for (const std::size_t i : targets_) {
      error += std::pow(plan_.shards[i].bytes - loads_[i].share, 2) / loads_[i].share;
    }
    return error * Real(targets_.size()) / total_;
  }

  BytePlan Take() { return std::move(plan_); }

 private:
  struct Load {
    std::uint32_t weight = 0;
    std::uint64_t parts = 1;     // Buckets of the highest level in one of this shard.
    std::uint64_t ordinary = 0;  // Buckets that are neither large nor pinned.
    double each = 0;             // The bytes of one of them.
    double placed = 0;           // The bytes of pinned buckets, and of the large ones placed here.
    double share = 0;
    double goal = 0;  // The share, given that some shards have more than theirs placed.
  };
  struct Large {
    std::size_t shard = 0;
    std::uint32_t bucket = 0;
    double bytes = 0;
  };

  void AddBuckets(std::size_t i, const v1::BalanceReport& report) {
    Load& load = loads_[i];
    const double padding = plan_.padding * Real(load.parts);
    const double total = Real(report.largest().total());
    const double least = total * std::min(kLargePart, 2 / Real(report.buckets()));
    std::vector<const v1::TopBucket*> listed;
    double listed_bytes = 0;
    for (const v1::TopBucket& entry : report.largest().buckets()) {
      if (Real(entry.amount()) <= least || listed.size() == report.buckets()) break;
      listed.push_back(&entry);
      listed_bytes += Real(entry.amount());
    }
    // The total is more accurate than the sizes of single buckets, so those are scaled to match it.
    const std::uint64_t others = report.buckets() - listed.size();
    double each = others == 0 ? 0 : std::max(0.0, total - listed_bytes) / Real(others);
    if (!listed.empty()) each = std::min(each, Real(listed.back()->amount()));
    std::uint64_t pinned = report.pinned();
    for (const v1::TopBucket* entry : listed) {
      const double bytes =
          Real(entry->amount()) * (total - each * Real(others)) / listed_bytes + padding;
      if (entry->pinned()) {
        load.placed += bytes;
        --pinned;
      } else {
        large_.push_back({i, entry->bucket(), bytes});
        plan_.shards[i].large.push_back(entry->bucket());
      }
    }
    pinned = std::min(pinned, others);
    load.ordinary = others - pinned;
    load.each = each + padding;
    load.placed += load.each * Real(pinned);
    plan_.shards[i].bytes = plan_.shards[i].bytes_now = total + padding * Real(report.buckets());
  }

  template <class Cost>
  std::size_t BestTarget(Cost cost) const {
    return *std::min_element(targets_.begin(), targets_.end(),
                             [&](std::size_t a, std::size_t b) { return cost(a) < cost(b); });
  }

  // A bucket stays if it fits beside the larger ones. Otherwise it goes to a shard with enough free
  // space, or else to the one that can free the most by giving smaller buckets away.
  std::size_t Place(const Large& large) const {
    const auto placed = [&](std::size_t i) {
      return (loads_[i].placed + large.bytes) / loads_[i].share;
    };
    const auto filled = [&](std::size_t i) {
      return (plan_.shards[i].bytes + large.bytes) / loads_[i].share;
    };
    const std::size_t best = BestTarget(placed);
    if (loads_[large.shard].weight > 0 &&
        placed(large.shard) <= std::max(1.0, placed(best)) + kShareSlack) {
      return large.shard;
    }
    const std::size_t emptiest = BestTarget(filled);
    return filled(emptiest) <= 1 + kShareSlack ? emptiest : best;
  }

  // The etalon of bytes treats placed bytes as that of counts treats pinned buckets.
  void SetGoals() {
    std::vector<placement::ShardLoad> shards;
    shards.reserve(loads_.size());
    for (std::size_t i = 0; i < loads_.size(); ++i) {
      shards.push_back({std::to_string(i), ShardUid(i), loads_[i].weight, false,
                        static_cast<std::uint64_t>(loads_[i].placed),
                        static_cast<std::uint64_t>(plan_.shards[i].bytes)});
    }
    for (const auto& shard : placement::ComputeEtalon(std::move(shards)).shards) {
      loads_[shard.uid.value()].goal = Real(shard.etalon);
    }
  }

  void ShedOrdinary(std::size_t source) {
    Load& load = loads_[source];
    const auto excess = [&](std::size_t i) { return plan_.shards[i].bytes - loads_[i].goal; };
    while (load.ordinary > 0) {
      const std::size_t target = BestTarget(excess);
      const double over = excess(source) / load.each;
      const double under = -excess(target) / load.each;
      // Two shards that are one bucket apart would only trade places.
      if (load.weight > 0 && (over <= 0 || over + under < 1.5)) return;
      const auto count =
          static_cast<std::uint64_t>(std::clamp(std::min(over, under), 1.0, Real(load.ordinary)));
      load.ordinary -= count;
      Add({source, target, count, std::nullopt}, load.each * Real(count));
    }
  }

  void Add(const BytePlan::Move& move, double bytes) {
    BytePlan::Shard& source = plan_.shards[move.source];
    BytePlan::Shard& target = plan_.shards[move.target];
    source.buckets -= move.count * loads_[move.source].parts;
    target.buckets += move.count * loads_[move.source].parts;
    source.bytes = source.buckets == 0 ? 0 : std::max(0.0, source.bytes - bytes);
    target.bytes += bytes;
    plan_.moves.push_back(move);
  }

  std::vector<Load> loads_;
  std::vector<std::size_t> targets_;  // The unlocked shards that have a weight.
  std::vector<Large> large_;
  double total_ = 0;
  BytePlan plan_;
};

}  // namespace

BytePlan PlanBytes(const std::vector<SizedShard>& shards, std::uint8_t level) {
  // Greedy placement can be worse than the present one, so it has to prove its gain.
  BytePlanner keeping(shards, level);
  BytePlanner moving = keeping;
  const double gain = keeping.Run(/*move_large=*/false) - moving.Run(/*move_large=*/true);
  return gain > 2 * kShareSlack * kShareSlack ? moving.Take() : keeping.Take();
}

}  // namespace etalon::balance
