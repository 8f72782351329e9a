// etalonctl changes.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "ctl/feed/commands.h"

namespace etalon::ctl {
namespace {

Cell MillisCell(std::uint64_t millis) { return {HumanMillis(millis), millis}; }

Cell LagCell(const v1::JournalInfo& journal) {
  std::vector<std::string> lags;
  nlohmann::json value = nlohmann::json::array();
  for (const v1::ConsumerInfo& consumer : journal.consumers()) {
    lags.push_back(consumer.name() + " " + HumanMillis(consumer.lag_millis()));
    value.push_back({{"name", consumer.name()}, {"lagMillis", consumer.lag_millis()}});
  }
  return {lags.empty() ? "-" : fmt::to_string(fmt::join(lags, ", ")), value};
}

// What keeps a retired shard from being removed.
Cell KeptCell(const v1::JournalInfo& journal) {
  const std::vector<std::string> awaited(journal.awaited().begin(), journal.awaited().end());
  if (awaited.empty() && journal.keep_millis() == 0) return None();
  return {awaited.empty() ? "for " + HumanMillis(journal.keep_millis())
                          : fmt::format("for {}, at most {}", fmt::join(awaited, ", "),
                                        HumanMillis(journal.await_millis())),
          {{"awaited", awaited},
           {"awaitMillis", journal.await_millis()},
           {"keepMillis", journal.keep_millis()}}};
}

Status ResetJournalOf(Target& target, const std::string& shard) {
  ETALON_ASSIGN_OR_RETURN(const Replica* const leader, target.Leader(shard));
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*leader));
  v1::ResetJournalRequest request;
  request.set_shard(leader->info->shard());
  return storage->ResetJournal(request, target.timeout());
}

}  // namespace

Status ShowJournals(Target& target, Format format) {
  ETALON_RETURN_IF_ERROR(target.ObserveLeaders());
  Table table({"SHARD",
               {"SIZE", "bytes"},
               {"SPAN", "spanMillis"},
               "TRUNCATED",
               {"LAG", "consumers"},
               "KEPT"});
  Status failure = FailedPrecondition(Reason::kChangesDisabled,
                                      "the change feed is off; set spec.changes to turn it on");
  for (const std::string& shard : target.Shards()) {
    const auto leader = target.Leader(shard);
    if (!leader.ok() || !(*leader)->info->has_journal()) {
      if (!leader.ok() && !failure.ok()) failure = leader.status();
      table.Row({shard, Unknown(), Unknown(), Unknown(), Unknown(), Unknown()});
      continue;
    }
    failure = OkStatus();
    const v1::JournalInfo& journal = (*leader)->info->journal();
    table.Row({shard, Bytes(journal.bytes()), MillisCell(journal.span_millis()),
               YesNo(journal.truncated()), LagCell(journal), KeptCell(journal)});
  }
  if (failure.ok()) table.Print(format);
  return failure;
}

Status ResetJournals(Target& target, Format format, bool confirmed) {
  if (!confirmed) {
    return FailedPrecondition(Reason::kNone,
                              "a reset makes all tokens invalid, so every reader of the feed must "
                              "copy the records again; to proceed, repeat with --yes");
  }
  ETALON_RETURN_IF_ERROR(target.ObserveLeaders());
  std::vector<std::string> lines;
  std::vector<std::string> failed;
  nlohmann::json shards = nlohmann::json::array();
  Status failure;
  for (const std::string& shard : target.Shards()) {
    const Status status = ResetJournalOf(target, shard);
    lines.push_back(shard + ": " + (status.ok() ? "reset" : status.message()) + ".");
    shards.push_back({{"shard", shard}, {"reset", status.ok()}});
    if (status.ok()) continue;
    shards.back()["error"] = status.message();
    failed.push_back(shard);
    failure = status;
  }
  PrintResult(format, fmt::to_string(fmt::join(lines, "\n")), {{"shards", shards}});
  if (failure.ok() || failure.reason() == Reason::kChangesDisabled) return failure;
  return {failure.code(), failure.reason(),
          fmt::format("the reset of {} has failed; repeat the command before readers start again",
                      fmt::join(failed, ", "))};
}

}  // namespace etalon::ctl
