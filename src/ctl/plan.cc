#include <fmt/format.h>

#include <cstdio>

#include "ctl/commands.h"
#include "operator/plan/forecast.h"

namespace etalon::ctl {

Status ShowPlan(Target& target, Format format, std::uint32_t shard_num) {
  if (shard_num < 1 || shard_num > 1024) return InvalidArgument("--shard-num must be 1 to 1024");
  ETALON_ASSIGN_OR_RETURN(const Platform* platform, target.RequirePlatform("plan"));
  ETALON_ASSIGN_OR_RETURN(controller::CollectionSpec spec, platform->Spec());
  spec.shard_num = shard_num;
  ETALON_RETURN_IF_ERROR(target.ObserveLeaders());
  std::vector<controller::ShardNow> shards;
  std::size_t now = 0;
  for (const std::string& shard : target.Shards()) {
    ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(shard));
    const auto& info = *leader->info;
    const std::uint64_t parts = target.Parts(info);
    shards.push_back({shard, (info.buckets().active() + info.buckets().pinned()) * parts,
                      info.buckets().pinned() * parts, info.store_bytes(), info.retired()});
    if (!info.retired()) ++now;
  }
  const controller::Forecast plan =
      controller::ForecastScale(spec, std::move(shards), target.levels().highest);
  Table table({"SHARD", "NOW", "THEN"});
  for (const auto& shard : plan.shards) table.Row({shard.name, shard.now, shard.then});
  if (format == Format::kJson) {
    PrintJson({{"shardNum", shard_num},
               {"now", now},
               {"buckets", plan.buckets},
               {"moves", plan.moves},
               {"bytes", plan.bytes},
               {"seconds", plan.seconds ? nlohmann::json(*plan.seconds) : nlohmann::json()},
               {"bySplit", plan.by_split},
               {"fewBuckets", plan.few_buckets},
               {"shards", table.Json()}});
    return OkStatus();
  }
  table.Print(format);
  std::string line = fmt::format("{} -> {} shards: {} of {} buckets move, about {}", now, shard_num,
                                 plan.moves, plan.buckets, HumanBytes(plan.bytes));
  if (plan.seconds && plan.moves > 0) {
    line += fmt::format(", in at least {} at {}/s per shard",
                        HumanMillis(static_cast<std::uint64_t>(*plan.seconds * 1000)),
                        HumanBytes(spec.rebalancing.max_transfer_bytes_per_second));
  }
  if (plan.by_split) line += "; each new shard takes half of the buckets of an existing one";
  std::printf("%s\n", line.c_str());
  if (spec.rebalancing.balance_by == controller::BalanceBy::kBytes)
    std::printf("warning: this plan goes by bucket counts, but the collection balances bytes\n");
  if (plan.few_buckets)
    std::printf(
        "warning: with fewer than 100 buckets per shard, the shards may be unevenly loaded\n");
  return OkStatus();
}

}  // namespace etalon::ctl
