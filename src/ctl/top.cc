// etalonctl top: merges the replicas' lists of their largest and busiest buckets.
#include <algorithm>
#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ctl/commands.h"

namespace etalon::ctl {
namespace {

class BucketRanking {
 public:
  // Amounts of the same bucket add up, because followers serve reads too.
  void Add(const std::string& shard, const v1::TopBuckets& top) {
    total_ += top.total();
    for (const v1::TopBucket& entry : top.buckets()) {
      const BucketId bucket{static_cast<std::uint8_t>(top.level()), entry.bucket()};
      amounts_[{bucket, shard}] += entry.amount();
    }
  }

  Table Top(std::uint32_t limit, const Column& column, Cell (*cell)(std::uint64_t)) const {
    std::vector<std::pair<Key, std::uint64_t>> rows(amounts_.begin(), amounts_.end());
    std::stable_sort(rows.begin(), rows.end(),
                     [](const auto& a, const auto& b) { return a.second > b.second; });
    rows.resize(std::min<std::size_t>(rows.size(), limit));
    Table table({"BUCKET", "LEVEL", "SHARD", column, {"SHARE", "sharePercent"}});
    for (const auto& [key, amount] : rows) {
      if (amount == 0) break;
      table.Row(
          {key.first.number, std::uint32_t{key.first.level}, key.second, cell(amount),
           Percent(static_cast<double>(amount) / static_cast<double>(std::max(amount, total_)))});
    }
    return table;
  }

 private:
  using Key = std::pair<BucketId, std::string>;

  std::map<Key, std::uint64_t> amounts_;
  std::uint64_t total_ = 0;
};

}  // namespace

Status ShowTop(Target& target, Format format, std::uint32_t limit) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  if (target.levels().bucket_count == 0) return Unavailable(Reason::kNone, "no storage responds");
  BucketRanking sizes;
  BucketRanking calls;
  std::vector<std::string> unmeasured;
  for (const std::string& shard : target.Shards()) {
    const auto leader = target.Leader(shard);
    if (leader.ok() && (*leader)->info->has_largest_buckets()) {
      sizes.Add(shard, (*leader)->info->largest_buckets());
    } else {
      unmeasured.push_back(shard);
    }
  }
  for (const Replica& replica : target.replicas()) {
    if (replica.info && replica.info->has_busiest_buckets()) {
      calls.Add(replica.shard, replica.info->busiest_buckets());
    } else {
      unmeasured.push_back(replica.name);
    }
  }
  const Table largest = sizes.Top(limit, {"SIZE", "bytes"}, Bytes);
  const Table busiest =
      calls.Top(limit, {"CALLS/S", "callsPerSecond"}, [](std::uint64_t n) { return Cell(n); });
  std::string text = "Largest buckets\n" + largest.Text() + "\nBusiest buckets\n" + busiest.Text();
  if (!unmeasured.empty()) {
    text += "\nThe lists are incomplete. No measurement from:";
    for (const std::string& name : unmeasured) text += ' ' + name;
    text += '\n';
  }
  if (format == Format::kTable) {
    std::printf("%s", text.c_str());
  } else {
    PrintJson(
        {{"largest", largest.Json()}, {"busiest", busiest.Json()}, {"unmeasured", unmeasured}});
  }
  return OkStatus();
}

}  // namespace etalon::ctl
