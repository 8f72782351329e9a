#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ctl/recovery/commands.h"

namespace etalon::ctl {
namespace {

// As bucket::kToleratedSkew and kMaxHonoredSkew.
constexpr std::int64_t kIgnoredAheadMillis = 5000;
constexpr std::int64_t kLocalClockWarningMillis = 60'000;

constexpr char kEffectsOfSettingBack[] =
    "Existing expiries keep their dates:\n"
    "- Absolute expiries, and TTLs from before the clocks went wrong, are right again. Records "
    "that "
    "expired early return, unless they have been removed.\n"
    "- TTLs that were set while the clocks were wrong end late, by up to the difference.\n"
    "- Until the clocks reach the old time, writes may need a second attempt, and map calls that "
    "write and request IDs with a fixed expiry may fail with REQUEST_EXPIRED.";

struct ShardTimes {
  std::string shard;
  Result<v1::SetTimeBackResponse> times;

  std::int64_t AheadMillis() const {
    return static_cast<std::int64_t>(times->collection_time_millis() - times->wall_time_millis());
  }
  bool IsAhead() const { return times.ok() && AheadMillis() > kIgnoredAheadMillis; }
};

Result<v1::SetTimeBackResponse> AskLeaderOnce(Target& target, const std::string& shard,
                                              bool dry_run) {
  ETALON_ASSIGN_OR_RETURN(const Replica* const leader, target.Leader(shard));
  ETALON_ASSIGN_OR_RETURN(const auto client, target.storage(*leader));
  v1::SetTimeBackRequest request;
  request.set_shard(leader->info->shard());
  request.set_dry_run(dry_run);
  return client->SetTimeBack(request, target.timeout());
}

// A leader that has just been elected needs a moment to learn the clocks.
Result<std::vector<ShardTimes>> AskLeaders(Target& target, bool dry_run) {
  ETALON_RETURN_IF_ERROR(target.ObserveLeaders());
  std::vector<ShardTimes> all;
  for (const std::string& shard : target.Shards()) {
    all.push_back({shard, AskLeaderOnce(target, shard, dry_run)});
  }
  const auto passing = [](const ShardTimes& one) {
    return one.times.status().code() == Code::kUnavailable;
  };
  const auto deadline = std::chrono::steady_clock::now() + target.timeout();
  for (std::chrono::milliseconds delay(100);
       std::ranges::any_of(all, passing) && std::chrono::steady_clock::now() + delay < deadline;
       delay *= 2) {
    std::this_thread::sleep_for(delay);
    if (!target.Refresh().ok() || !target.ObserveLeaders().ok()) continue;
    for (ShardTimes& one : all) {
      if (passing(one)) one.times = AskLeaderOnce(target, one.shard, dry_run);
    }
  }
  return all;
}

std::string DescribeTimes(const ShardTimes& one, bool confirmed) {
  if (!one.times.ok()) return one.shard + ": " + one.times.status().message();
  const auto span = [](std::int64_t millis) {
    return HumanMillis(static_cast<std::uint64_t>(std::abs(millis)));
  };
  std::string text = one.shard + ": ";
  if (!one.IsAhead()) {
    text += "not ahead of the servers' clocks";
  } else if (confirmed) {
    text += "set back by " + span(one.AheadMillis());
  } else {
    text += span(one.AheadMillis()) + " ahead of the servers' clocks";
  }
  const auto wall = static_cast<std::int64_t>(one.times->wall_time_millis());
  const std::int64_t spread = wall - static_cast<std::int64_t>(one.times->agreed_time_millis());
  const std::int64_t offset = wall - absl::ToUnixMillis(absl::Now());
  if (spread > kIgnoredAheadMillis) {
    text += fmt::format(". Those differ by {}, and the latest counts: correct them first",
                        span(spread));
  } else if (std::abs(offset) > kLocalClockWarningMillis) {
    text += fmt::format(". Those are {} {} this machine's: correct them first if they are wrong",
                        span(offset), offset > 0 ? "ahead of" : "behind");
  }
  return text;
}

}  // namespace

Status SetTimeBack(Target& target, Format format, bool confirmed) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<ShardTimes> all, AskLeaders(target, !confirmed));
  std::string text;
  nlohmann::json shards = nlohmann::json::array();
  Status failure;
  for (const ShardTimes& one : all) {
    text += DescribeTimes(one, confirmed) + ".\n";
    if (one.times.ok()) {
      shards.push_back(
          {{"shard", one.shard}, {"aheadMillis", one.IsAhead() ? one.AheadMillis() : 0}});
    } else {
      shards.push_back({{"shard", one.shard}, {"error", one.times.status().message()}});
      if (failure.ok()) failure = one.times.status().Annotate(one.shard + " may still be ahead");
    }
  }
  const bool ahead = std::ranges::any_of(all, &ShardTimes::IsAhead);
  text += ahead ? kEffectsOfSettingBack : "Nothing was changed.";
  PrintResult(format, text, {{"changed", ahead && confirmed}, {"shards", std::move(shards)}});
  if (ahead && !confirmed) {
    return FailedPrecondition(Reason::kNone, "to set the time back, repeat with --yes");
  }
  if (failure.ok()) return OkStatus();
  return {failure.code(), failure.reason(), failure.message() + ". Repeat the command later"};
}

}  // namespace etalon::ctl
