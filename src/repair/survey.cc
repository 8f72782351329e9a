#include "repair/survey.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "placement/generation.h"
#include "placement/modulus.h"
#include "proto/wire.h"

namespace etalon::repair {
namespace {

constexpr std::uint32_t kHistoryPageBuckets = 4096;
// Up to this many buckets are requested one by one, rather than with the whole history.
constexpr std::size_t kSmallScope = 8;

bool InScope(const Scope& scope, std::uint32_t base) { return !scope || scope->contains(base); }

// Reads the buckets of one shard.
class ShardReader {
 public:
  ShardReader(Cluster& cluster, ShardUid shard, const Scope& scope)
      : cluster_(cluster), shard_(shard), scope_(scope) {}

  // Replaces `newest` if the shard has a newer topology.
  Status Read(v1::Topology* newest) {
    ETALON_ASSIGN_OR_RETURN(info_, ReadInfo(newest->version()));
    if (info_.topology().version() > newest->version()) *newest = info_.topology();
    info_.clear_topology();
    bucket_count_ = newest->bucket_count();
    ETALON_RETURN_IF_ERROR(
        placement::CheckLevel(bucket_count_, static_cast<std::uint8_t>(info_.level())));
    for (const v1::TransferInfo& transfer : info_.transfers()) {
      if (transfer.phase() == "prepared") prepared_.insert(FromProto(transfer.id()));
    }
    ETALON_RETURN_IF_ERROR(scope_ && scope_->size() <= kSmallScope ? ReadEach() : ReadHistory());
    if (linearizable_) return OkStatus();
    // A lease in the same term shows that the replica was the leader all along.
    ETALON_ASSIGN_OR_RETURN(const v1::InfoResponse after, ReadInfo(newest->version()));
    if (after.lease() && after.term() == info_.term()) return OkStatus();
    return Unavailable(Reason::kMissingMaster, "its leader is not confirmed");
  }

  const v1::InfoResponse& info() const { return info_; }
  const std::vector<Copy>& copies() const { return copies_; }
  std::uint64_t highest_epoch() const { return highest_epoch_; }

 private:
  Result<v1::InfoResponse> ReadInfo(std::uint64_t known_topology) {
    v1::AdminRequest request;
    request.mutable_info()->set_with_topology(true);
    request.mutable_info()->set_newer_than(known_topology);
    const v1::AdminResponse response = cluster_.CallLeader(shard_, request);
    ETALON_RETURN_IF_ERROR(FromProto(response.status()));
    if (!response.info().leader() || response.info().shard() != shard_.value())
      return Unavailable(Reason::kMissingMaster, "its leader has changed");
    return response.info();
  }

  Result<v1::BucketsInfoResponse> ReadPage(v1::BucketsInfoRequest selection) {
    selection.set_with_marks(true);
    selection.set_linearizable(true);
    v1::AdminRequest request;
    *request.mutable_buckets_info() = std::move(selection);
    v1::AdminResponse response = cluster_.CallLeader(shard_, request);
    ETALON_RETURN_IF_ERROR(FromProto(response.status()));
    if (response.buckets_info().level() != info_.level())
      return Unavailable(Reason::kNone, "its buckets were divided during the query");
    return std::move(*response.mutable_buckets_info());
  }

  Status ReadHistory() {
    v1::BucketsInfoRequest request;
    request.set_limit(kHistoryPageBuckets);
    for (std::uint64_t from = 0; from < info_.modulus();) {
      request.set_history_from(static_cast<std::uint32_t>(from));
      ETALON_ASSIGN_OR_RETURN(const v1::BucketsInfoResponse page, ReadPage(request));
      // Before version 0.3.0, a storage lists no history.
      if (page.next_bucket() <= from) return ReadEach();
      Add(page);
      from = page.next_bucket();
    }
    return OkStatus();
  }

  Status ReadEach() {
    copies_.clear();
    v1::BucketsInfoRequest request;
    for (std::uint32_t base = 0; base < bucket_count_; ++base) {
      if (!InScope(scope_, base)) continue;
      request.set_bucket(base);
      ETALON_ASSIGN_OR_RETURN(const v1::BucketsInfoResponse page, ReadPage(request));
      Add(page);
    }
    return OkStatus();
  }

  void Add(const v1::BucketsInfoResponse& page) {
    // The storages that omit this version also ignore `linearizable`.
    if (page.topology_version() == 0) linearizable_ = false;
    info_.set_topology_version(std::max(info_.topology_version(), page.topology_version()));
    highest_epoch_ = std::max(highest_epoch_, page.highest_epoch());
    for (const v1::BucketDetail& detail : page.buckets()) {
      Copy copy = CopyOf(shard_, page.level(), detail);
      copy.prepared = copy.status == v1::BUCKET_RECEIVING && prepared_.contains(copy.transfer);
      const bool known = copy.status != v1::BUCKET_NONE || copy.own != 0;
      if (known && InScope(scope_, copy.bucket.number % bucket_count_)) copies_.push_back(copy);
    }
  }

  Cluster& cluster_;
  const ShardUid shard_;
  const Scope& scope_;
  v1::InfoResponse info_;
  std::uint32_t bucket_count_ = 0;
  std::set<TransferId> prepared_;
  std::vector<Copy> copies_;
  std::uint64_t highest_epoch_ = 0;
  bool linearizable_ = true;
};

Result<Survey> SurveyOnce(Cluster& cluster, const std::vector<ShardUid>& seeds,
                          const Scope& scope) {
  Survey survey;
  std::map<ShardUid, ShardReader> readers;
  std::map<ShardUid, Status> results;
  std::set<ShardUid> unread(seeds.begin(), seeds.end());
  while (!unread.empty()) {
    const ShardUid shard = unread.extract(unread.begin()).value();
    if (survey.IsRemoved(shard)) continue;
    results[shard] =
        readers.try_emplace(shard, cluster, shard, scope).first->second.Read(&survey.topology);
    for (const v1::ShardInfo& other : survey.topology.shards()) {
      if (!results.contains(ShardUid(other.uid()))) unread.emplace(other.uid());
    }
  }
  for (const auto& [shard, status] : results) {
    if (survey.IsRemoved(shard)) continue;
    if (status.ok()) {
      const ShardReader& reader = readers.at(shard);
      survey.leaders[shard] = reader.info();
      survey.level = std::max(survey.level, static_cast<std::uint8_t>(reader.info().level()));
      survey.highest_epoch = std::max(survey.highest_epoch, reader.highest_epoch());
    } else if (survey.missing.ok() || IsLostShard(status)) {
      // A former leader that has lost its own volume does not show that the shard is lost.
      const bool lost_one = status.reason() == Reason::kUnformed && !IsLostShard(status);
      survey.missing =
          Unavailable(lost_one ? Reason::kMissingMaster : status.reason(),
                      survey.NameOf(shard) + " cannot be queried: " + status.message());
    }
  }
  if (survey.leaders.empty()) {
    const std::string why = survey.missing.ok() ? "" : "; " + survey.missing.message();
    return Unavailable(IsLostShard(survey.missing) ? Reason::kUnformed : Reason::kMissingMaster,
                       "no shard has a reachable leader" + why);
  }
  survey.parts.resize(placement::Modulus(survey.topology.bucket_count(), survey.level));
  for (const auto& [shard, info] : survey.leaders) {
    for (const Copy& copy : readers.at(shard).copies()) {
      for (const std::uint32_t part : survey.PartsOf(copy.bucket))
        survey.parts[part].copies.push_back(copy);
    }
  }
  return survey;
}

// A newer topology than the surveyed one could name a shard that was not queried.
bool CoverSameShards(const Survey& first, const Survey& second) {
  const std::uint64_t version = first.topology.version();
  return first.level == second.level && second.topology.version() == version &&
         std::ranges::equal(first.leaders, second.leaders, [&](const auto& a, const auto& b) {
           return a.first == b.first && b.second.topology_version() <= version;
         });
}

}  // namespace

std::vector<std::uint32_t> Survey::PartsOf(BucketId bucket) const {
  return placement::ExpandBucket(bucket, level, topology.bucket_count());
}

std::vector<const Copy*> Survey::Copies() const {
  std::vector<const Copy*> all;
  for (std::size_t number = 0; number < parts.size(); ++number) {
    for (const Copy& copy : parts[number].copies) {
      if (copy.bucket.number == number && copy.status != v1::BUCKET_NONE) all.push_back(&copy);
    }
  }
  return all;
}

std::uint64_t Survey::NextGeneration() const {
  return (highest_epoch / placement::kEpochsPerGeneration + 1) * placement::kEpochsPerGeneration;
}

bool Survey::IsRemoved(ShardUid shard) const {
  const auto& removed = topology.removed_shards();
  return std::find(removed.begin(), removed.end(), shard.value()) != removed.end();
}

std::string Survey::NameOf(ShardUid shard) const {
  for (const v1::ShardInfo& info : topology.shards()) {
    if (info.uid() == shard.value()) return info.name();
  }
  return "shard " + ToHex(shard.value());
}

Result<Survey> TakeSurvey(Cluster& cluster, const Scope& scope) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<ShardUid> seeds, cluster.ListShards());
  ETALON_ASSIGN_OR_RETURN(const Survey first, SurveyOnce(cluster, seeds, scope));
  ETALON_ASSIGN_OR_RETURN(Survey second, SurveyOnce(cluster, seeds, scope));
  second.same_shards = CoverSameShards(first, second);
  if (!second.same_shards) return second;
  for (std::size_t number = 0; number < second.parts.size(); ++number) {
    const auto base = static_cast<std::uint32_t>(number % second.topology.bucket_count());
    Part& part = second.parts[number];
    part.stable = InScope(scope, base) && part.copies == first.parts[number].copies;
  }
  return second;
}

Copy CopyOf(ShardUid shard, std::uint32_t level, const v1::BucketDetail& detail) {
  const v1::Row& row = detail.row();
  return {.shard = shard,
          .bucket = {static_cast<std::uint8_t>(level),
                     detail.has_row() ? row.bucket() : detail.marks().bucket()},
          .status = row.status(),
          .epoch = row.epoch(),
          .own_seen = row.own_seen(),
          .own = detail.marks().own(),
          .left_epoch = detail.marks().left_epoch(),
          .left_to = ShardUid(detail.marks().left_to()),
          .transfer = FromProto(row.transfer()),
          .peer = ShardUid(detail.peer())};
}

}  // namespace etalon::repair
