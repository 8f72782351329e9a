#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <optional>

#include "ctl/commands.h"
#include "ctl/files/expiry.h"
#include "ctl/resharding.h"
#include "ctl/schema.h"
#include "ctl/verify.h"
#include "operator/plan/move_speed.h"
#include "placement/modulus.h"
#include "proto/format.h"
#include "repair/rules.h"

namespace etalon::ctl {

namespace {

std::uint64_t Held(const v1::InfoResponse& info) {
  return info.buckets().active() + info.buckets().pinned() + info.buckets().sending();
}

std::string Colour(std::uint32_t status) {
  static const char* kNames[] = {"green", "yellow", "orange", "red"};
  return kNames[std::min<std::uint32_t>(status, 3)];
}

const char* RoleOf(const v1::InfoResponse& info) {
  if (info.integrity().isolated()) return "isolated";
  if (info.leader()) return "leader";
  return info.formed() || info.integrity().without_state() ? "follower" : "uninitialized";
}

const char* DamageOf(const v1::InfoResponse& info) {
  if (info.integrity().state() == v1::Integrity::INTACT) return "";
  return info.integrity().state() == v1::Integrity::SUSPECT ? ", SUSPECT" : ", DAMAGED";
}

Cell Etalon(const Target& target, const v1::InfoResponse& info) {
  if (!info.has_etalon()) return Unknown();
  return Rounded(info.etalon() * static_cast<double>(target.Parts(info)));
}

Cell Disbalance(const v1::InfoResponse& info) {
  return info.has_disbalance() ? Percent(info.disbalance()) : Unknown();
}

// "waiting for shard-2 to be drained (remaining: 14 buckets; for 12 s); next: retire it"
std::string WaitText(const nlohmann::json& wait) {
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const std::int64_t waited = now.count() - wait.value("sinceUnixMillis", now.count());
  const std::string left = wait.value("left", "");
  const std::string next = wait.value("next", "");
  return fmt::format("{} ({}for {}){}", wait.value("what", ""),
                     left.empty() ? "" : "remaining: " + left + "; ",
                     HumanMillis(static_cast<std::uint64_t>(std::max<std::int64_t>(waited, 0))),
                     next.empty() ? "" : "; " + next);
}

std::string WhyNoInfo(const Process& process) {
  return (process.rejected ? "rejects the login at " : "is unreachable at ") + process.address +
         (process.error.empty() ? "" : ": " + process.error);
}

// Of all shards that have a leader.
std::optional<Table> MovesOf(const Target& target) {
  std::optional<Table> table;
  for (const std::string& shard : target.Shards()) {
    const auto leader = target.Leader(shard);
    if (!leader.ok()) continue;
    for (const Move& move : ProgressOfShard(*(*leader)->info, target.levels().highest).moves) {
      if (!table) table = MovesTable();
      table->Row(MoveRow(shard, target.NameOf(move.target), move));
    }
  }
  return table;
}

// Of the processes that respond; 0 if none does.
struct DataFormats {
  std::uint32_t in_force = 0;
  std::uint32_t supported = 0;
};

DataFormats DataFormatsOf(const Target& target) {
  DataFormats out;
  const auto lower = [](std::uint32_t stated, std::uint32_t* lowest) {
    if (*lowest == 0 || StatedFormat(stated) < *lowest) *lowest = StatedFormat(stated);
  };
  for (const Replica& replica : target.replicas()) {
    if (!replica.info) continue;
    lower(replica.info->max_format(), &out.supported);
    if (replica.info->leader()) lower(replica.info->state_version(), &out.in_force);
  }
  for (const Router& router : target.routers()) {
    if (router.info) lower(router.info->max_format(), &out.supported);
  }
  return out;
}

}  // namespace

std::string OperatorStatusText(const nlohmann::json& status) {
  const nlohmann::json none = nlohmann::json::array();
  std::string out;
  for (const auto& condition : status.value("conditions", none)) {
    out += fmt::format("{:<20} {:<8} {}\n", condition.value("type", ""),
                       condition.value("status", ""), condition.value("message", ""));
  }
  for (const auto& wait : status.value("waits", none)) out += "* " + WaitText(wait) + "\n";
  for (const auto& error : status.value("manifestErrors", none)) {
    out += "! the manifest was rejected, and the previous one stays in effect: " +
           error.get<std::string>() + "\n";
  }
  return out;
}

Status ShowStatus(Target& target, Format format, bool verify) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  // This comes first, so that the status shows what it has found.
  const Verdict verdict = verify ? VerifyReplicas(target) : Verdict();
  const nlohmann::json none = nlohmann::json::array();
  const nlohmann::json said = target.OperatorStatus();
  const nlohmann::json conditions = said.value("conditions", none);
  const nlohmann::json waits = said.value("waits", none);
  const nlohmann::json manifest_errors = said.value("manifestErrors", none);
  const DataFormats formats = DataFormatsOf(target);
  const std::optional<Table> moves = MovesOf(target);
  if (format == Format::kJson) {
    nlohmann::json out = {{"conditions", conditions},
                          {"waits", waits},
                          {"manifestErrors", manifest_errors},
                          {"moves", moves ? moves->Json() : none},
                          {"replicas", none},
                          {"routers", none}};
    if (formats.in_force != 0) out["format"] = formats.in_force;
    if (formats.supported != 0) out["supportedFormat"] = formats.supported;
    for (const Replica& replica : target.replicas()) {
      nlohmann::json r = {{"name", replica.name},
                          {"shard", replica.shard},
                          {"address", replica.address},
                          {"answers", replica.info.has_value()},
                          {"alerts", none}};
      if (!replica.error.empty()) r["error"] = replica.error;
      if (replica.info) {
        r["leader"] = replica.info->leader();
        r["term"] = replica.info->term();
        r["applied"] = replica.info->applied_index();
        r["status"] = replica.info->status();
        if (replica.info->has_integrity())
          r["integrity"] = v1::Integrity::State_Name(replica.info->integrity().state());
        for (const auto& alert : replica.info->alerts())
          r["alerts"].push_back({{"code", alert.code()}, {"text", alert.text()}});
      }
      out["replicas"].push_back(std::move(r));
    }
    for (const Router& router : target.routers()) {
      nlohmann::json r = {{"name", router.name},
                          {"address", router.address},
                          {"answers", router.info.has_value()},
                          {"alerts", none}};
      if (!router.error.empty()) r["error"] = router.error;
      if (router.info) {
        r["ready"] = router.info->ready();
        r["status"] = router.info->status();
        r["topology"] = router.info->topology_version();
        for (const auto& alert : router.info->alerts())
          r["alerts"].push_back({{"code", alert.code()}, {"text", alert.text()}});
      }
      out["routers"].push_back(std::move(r));
    }
    if (verify) {
      out["replicasEqual"] = verdict.status.ok();
      out["damagedReplicas"] = verdict.damaged;
    }
    PrintJson(out);
    return verdict.status;
  }
  for (const std::string& shard : target.Shards()) {
    auto leader = target.Leader(shard);
    if (leader.ok()) {
      const auto& info = *(*leader)->info;
      std::printf("%s  %llu buckets, etalon %s, disbalance %s\n", shard.c_str(),
                  static_cast<unsigned long long>(Held(info) * target.Parts(info)),
                  Etalon(target, info).text.c_str(), Disbalance(info).text.c_str());
    } else {
      std::printf("%s  NO LEADER\n", shard.c_str());
    }
    for (const Replica& replica : target.replicas()) {
      if (replica.shard != shard) continue;
      if (!replica.info) {
        std::printf("  %-24s %s\n", replica.name.c_str(), WhyNoInfo(replica).c_str());
        continue;
      }
      const auto& info = *replica.info;
      std::printf("  %-24s %-9s term %llu, applied %llu, %s%s\n", replica.name.c_str(),
                  RoleOf(info), static_cast<unsigned long long>(info.term()),
                  static_cast<unsigned long long>(info.applied_index()),
                  Colour(info.status()).c_str(), DamageOf(info));
      for (const auto& alert : info.alerts())
        std::printf("    ! %s: %s\n", alert.code().c_str(), alert.text().c_str());
    }
  }
  for (const Router& router : target.routers()) {
    if (!router.info) {
      std::printf("%s  %s\n", router.name.c_str(), WhyNoInfo(router).c_str());
      continue;
    }
    const auto& info = *router.info;
    std::printf("%s  %s, topology %llu, %llu of %llu buckets writable, %s\n", router.name.c_str(),
                info.ready() ? "ready" : "not ready",
                static_cast<unsigned long long>(info.topology_version()),
                static_cast<unsigned long long>(info.available_rw()),
                static_cast<unsigned long long>(info.modulus()), Colour(info.status()).c_str());
    for (const auto& alert : info.alerts())
      std::printf("    ! %s: %s\n", alert.code().c_str(), alert.text().c_str());
  }
  if (formats.in_force != 0)
    std::printf("data format %u, highest supported %u\n", formats.in_force, formats.supported);
  if (moves) std::printf("\n%s\n", moves->Text().c_str());
  std::fputs(OperatorStatusText(said).c_str(), stdout);
  if (verify && verdict.status.ok()) std::printf("replicas equal\n");
  std::fflush(stdout);
  return verdict.status;
}

Status ShowShards(Target& target, Format format) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  Table table({"SHARD",
               "UID",
               "LEADER",
               "REPLICAS",
               "BUCKETS",
               "PINNED",
               "ETALON",
               {"DISBALANCE", "disbalancePercent"},
               "SENDING",
               "RECEIVING",
               {"DATA", "bytes"},
               "STATUS",
               {"RATE", "bytesPerSecond"},
               {"ETA", "etaMillis"},
               "LIMIT"});
  const bool moving = std::ranges::any_of(target.replicas(), [](const Replica& replica) {
    return replica.info && replica.info->has_moves();
  });
  std::string rebalancer_shard;
  const v1::RebalancerStateResponse rebalancer =
      moving ? AskRebalancer(target, &rebalancer_shard) : v1::RebalancerStateResponse();
  for (const std::string& shard : target.Shards()) {
    int all = 0, up = 0;
    for (const Replica& replica : target.replicas()) {
      if (replica.shard != shard) continue;
      ++all;
      up += replica.info.has_value();
    }
    const Cell replicas(fmt::format("{}/{}", up, all), {{"answer", up}, {"all", all}});
    auto leader = target.Leader(shard);
    if (!leader.ok()) {
      table.Row({shard, Unknown(), None(), replicas, Unknown(), Unknown(), Unknown(), Unknown(),
                 Unknown(), Unknown(), Unknown(), "red", Unknown(), Unknown(), Unknown()});
      continue;
    }
    const auto& info = *(*leader)->info;
    const std::uint64_t parts = target.Parts(info);
    int out = 0, in = 0;
    for (const auto& t : info.transfers()) ++(t.outgoing() ? out : in);
    const auto speed = controller::MeasureMoves({&info}, rebalancer);
    const Cell eta = !speed ? None()
                     : speed->millis_left
                         ? Cell(HumanMillis(*speed->millis_left), *speed->millis_left)
                         : Unknown();
    table.Row({shard, ToHex(info.shard()), (*leader)->name, replicas, Held(info) * parts,
               info.buckets().pinned() * parts, Etalon(target, info), Disbalance(info), out, in,
               Bytes(info.store_bytes()), Colour(info.status()), speed ? RateCell(*speed) : None(),
               eta, speed ? LimitCell(*speed) : None()});
  }
  table.Print(format);
  return OkStatus();
}

namespace {

void AddBucket(Table* table, const Target& target, const std::string& shard, std::uint32_t level,
               const v1::BucketDetail& b, bool tied) {
  const auto& row = b.row();
  const std::uint32_t number = b.has_row() ? row.bucket() : b.marks().bucket();
  table->Row({number, level, shard,
              b.has_row() ? Cell(v1::BucketStatus_Name(row.status()).substr(7)) : None(),
              b.has_row() ? Cell(row.epoch()) : None(),
              b.peer() != 0 ? Cell(target.NameOf(b.peer())) : None(), b.refs_ro(),
              Bytes(b.approximate_bytes()), b.refs_ro(), b.refs_rw(), YesNo(tied)});
}

// Compares the copy with those of `all` that overlap it.
bool IsQuarantinedInTie(const repair::Copy& copy, const std::vector<repair::Copy>& all,
                        std::uint32_t bucket_count) {
  repair::Part overlapping;
  for (const repair::Copy& other : all) {
    const auto [coarse, fine] = std::minmax(copy.bucket, other.bucket);
    if (placement::Contains(coarse, fine, bucket_count)) overlapping.copies.push_back(other);
  }
  return copy.quarantined() && repair::IsTied(overlapping, copy);
}

// REFS repeats REFS-RO under its released name.
const std::vector<Column> kBucketColumns = {"BUCKET",
                                            "LEVEL",
                                            "SHARD",
                                            "STATUS",
                                            "EPOCH",
                                            "PEER",
                                            "REFS",
                                            {"DATA", "bytes"},
                                            {"REFS-RO", "refsRo"},
                                            {"REFS-RW", "refsRw"},
                                            "TIE"};

}  // namespace

Status ShowBuckets(Target& target, Format format, const std::string& shard,
                   const std::string& status, std::uint32_t limit) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  v1::BucketsInfoRequest request;
  request.set_limit(limit);
  if (!status.empty()) {
    v1::BucketStatus parsed;
    if (!v1::BucketStatus_Parse("BUCKET_" + status, &parsed) || parsed == v1::BUCKET_NONE) {
      return InvalidArgument(
          "unknown bucket status '" + status +
          "'; use ACTIVE, PINNED, SENDING, SENT, RECEIVING, GARBAGE or QUARANTINED");
    }
    request.set_status(parsed);
  }
  Table table(kBucketColumns);
  std::uint64_t total = 0;
  std::uint64_t listed = 0;
  for (const std::string& name : target.Shards()) {
    if (!shard.empty() && shard != name) continue;
    ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(name));
    ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*leader));
    ETALON_ASSIGN_OR_RETURN(const auto answer, storage->BucketsInfo(request, target.timeout()));
    total += answer.total();
    listed += static_cast<std::uint64_t>(answer.buckets_size());
    for (const auto& b : answer.buckets()) {
      AddBucket(&table, target, name, answer.level(), b,
                repair::IsTied({}, repair::CopyOf({}, answer.level(), b)));
    }
  }
  if (!shard.empty()) ETALON_RETURN_IF_ERROR(target.Uid(shard).status());
  table.Print(format);
  if (format == Format::kTable)
    std::printf("%llu buckets in total\n", static_cast<unsigned long long>(total));
  if (listed < total) {
    std::fflush(stdout);
    std::fprintf(stderr, "Listed %llu of %s. Raise --limit, which applies to each shard.\n",
                 static_cast<unsigned long long>(listed), Count(total, "bucket").c_str());
  }
  return OkStatus();
}

Status ShowBucket(Target& target, Format format, const std::string& name) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const BucketId bucket, target.Bucket(name));
  v1::BucketsInfoRequest request;
  request.set_bucket(bucket.number);
  request.set_level(bucket.level);
  request.set_with_marks(true);
  std::vector<repair::Copy> copies;
  std::vector<v1::BucketDetail> details;
  const auto read = [&](const std::string& shard) -> Status {
    ETALON_ASSIGN_OR_RETURN(const Replica* leader, target.Leader(shard));
    ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*leader));
    ETALON_ASSIGN_OR_RETURN(const auto answer, storage->BucketsInfo(request, target.timeout()));
    for (const auto& b : answer.buckets()) {
      if (!b.has_row() && b.marks().own() == 0) continue;
      copies.push_back(repair::CopyOf(ShardUid(leader->info->shard()), answer.level(), b));
      details.push_back(b);
    }
    return OkStatus();
  };
  for (const std::string& shard : target.Shards()) {
    if (const Status s = read(shard); !s.ok())
      fmt::print(stderr, "etalonctl: warning: {} is not shown: {}\n", shard, s.message());
  }
  Table table(kBucketColumns);
  bool found = false;
  for (std::size_t i = 0; i < copies.size(); ++i) {
    found |= details[i].has_row();
    AddBucket(&table, target, target.NameOf(copies[i].shard.value()), copies[i].bucket.level,
              details[i], IsQuarantinedInTie(copies[i], copies, target.levels().bucket_count));
  }
  table.Print(format);
  if (!found)
    return Unavailable(Reason::kNoRouteToBucket,
                       "no reachable shard has bucket " + BucketName(bucket, target.levels()));
  return OkStatus();
}

Status ShowSpaces(Target& target, Format format) {
  ETALON_ASSIGN_OR_RETURN(const Schema schema, FetchSchema(target));
  Table table({"SPACE", "TTL", {"DEFAULT-TTL", "defaultTtlMillis"}, "STATE"});
  for (const std::string& space : schema.spaces) {
    const bool has_ttl = schema.default_ttl_millis.contains(space);
    const std::uint64_t millis = has_ttl ? schema.default_ttl_millis.at(space) : 0;
    table.Row({space, YesNo(has_ttl), millis == 0 ? None() : Cell(TtlText(millis), millis),
               schema.closed_spaces.contains(space) ? "Closed" : "Open"});
  }
  table.Print(format);
  return OkStatus();
}

Status ShowRebalancer(Target& target, Format format) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  for (const std::string& shard : target.Shards()) {
    auto leader = target.Leader(shard);
    if (!leader.ok()) continue;
    const auto storage = target.storage(**leader);
    if (!storage.ok()) continue;
    auto state = (*storage)->RebalancerState(target.timeout());
    if (!state.ok() || !state->runs_here()) continue;
    const bool unknown = state->state() == "WAITING" && state->remaining() == 0;
    if (format == Format::kTable) {
      std::printf("%s on %s: %s\n", state->state().c_str(), shard.c_str(),
                  state->explanation().c_str());
      std::printf("planned %llu, moved %llu, remaining %s, %s",
                  static_cast<unsigned long long>(state->planned()),
                  static_cast<unsigned long long>(state->moved()),
                  unknown ? "unknown" : std::to_string(state->remaining()).c_str(),
                  HumanBytes(state->bytes()).c_str());
      if (state->eta_millis() > 0)
        std::printf(", %s left", HumanMillis(state->eta_millis()).c_str());
      std::printf("\n");
      for (const auto& [reason, n] : state->failed())
        std::printf("failed %s: %llu\n", reason.c_str(), static_cast<unsigned long long>(n));
    }
    Table table({"SHARD",
                 "WEIGHT",
                 "BUCKETS",
                 "PINNED",
                 "ETALON",
                 {"DISBALANCE", "disbalancePercent"},
                 "LOCKED"});
    for (const auto& s : state->shards()) {
      const auto its = target.Leader(s.name());
      const std::uint64_t parts = its.ok() ? target.Parts(*(*its)->info) : 1;
      // The rebalancer remembers the counts of a shard that has lost its leader.
      const bool counted = s.known() && its.ok();
      const bool rated = counted && !std::isnan(s.etalon());
      table.Row({s.name(), s.weight(), counted ? Cell(s.buckets() * parts) : Unknown(),
                 counted ? Cell(s.pinned() * parts) : Unknown(),
                 rated ? Rounded(s.etalon() * static_cast<double>(parts)) : Unknown(),
                 rated ? Percent(s.disbalance()) : Unknown(), YesNo(s.locked())});
    }
    if (format == Format::kTable) {
      table.Print(format);
      return OkStatus();
    }
    nlohmann::json out = {{"shard", shard},
                          {"state", state->state()},
                          {"explanation", state->explanation()},
                          {"planned", state->planned()},
                          {"moved", state->moved()},
                          {"remaining", state->remaining()},
                          {"remainingKnown", !unknown},
                          {"bytes", state->bytes()},
                          {"etaMillis", state->eta_millis()},
                          {"failed", nlohmann::json::object()},
                          {"shards", table.Json()}};
    for (const auto& [reason, n] : state->failed()) out["failed"][reason] = n;
    PrintJson(out);
    return OkStatus();
  }
  return NotFound(
      "the rebalancer is not running: rebalancing.mode is Disabled, or its shard has no leader");
}

Status ShowRoute(Target& target, Format format, const v1::Target& key) {
  const auto ask = [&](rpc::RouterClient& router, Duration left) {
    return router.Route(key, left);
  };
  ETALON_ASSIGN_OR_RETURN(const auto route, target.AskRouter(target.timeout(), ask));
  Table table({"VALUE", "BUCKET", "LEVEL", "SHARD", "EPOCH", "LEADER"});
  table.Row({route.routing_value(), route.bucket().number(), route.bucket().level(),
             route.shard_name(), route.epoch(),
             route.leader().empty() ? None() : Cell(route.leader())});
  table.Print(format);
  return OkStatus();
}

}  // namespace etalon::ctl
