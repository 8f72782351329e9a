// A collection that has only journals, for the unit tests of the archive.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "backup/storages.h"
#include "backup/testing/repository.h"

namespace etalon::backup {

// Shards of one replica. Each log entry is in the journal.
class JournaledShards final : public Storages {
 public:
  struct Shard {
    std::vector<v1::JournalEntry> entries;
    std::uint64_t digest = 7;
    std::uint64_t confirmed = 0;
    bool down = false;
    bool unformed = false;
    bool retired = false;
  };

  JournaledShards() {
    topology.set_collection(kOrders.value());
    topology.mutable_changes();
    AddSpace("s", 1);
    AddShard(1);
    AddShard(2);
  }

  void AddShard(std::uint64_t uid) {
    v1::ShardInfo& info = *topology.add_shards();
    info.set_uid(uid);
    info.set_name("shard-" + std::to_string(uid));
    info.set_state(v1::SHARD_NORMAL);
    info.add_replicas()->set_name(std::to_string(uid));
    topology.set_version(topology.version() + 1);
    shards[uid];
  }
  void RemoveLastShard() {
    topology.add_removed_shards(topology.shards().rbegin()->uid());
    shards.erase(topology.shards().rbegin()->uid());
    topology.mutable_shards()->RemoveLast();
    topology.set_version(topology.version() + 1);
  }
  void AddSpace(const std::string& name, std::uint32_t number) {
    v1::Space& space = *topology.add_spaces();
    space.set_name(name);
    space.set_number(number);
    topology.set_version(topology.version() + 1);
  }
  v1::JournalEntry& Append(std::uint64_t uid, std::int64_t millis) {
    v1::JournalEntry& entry = shards.at(uid).entries.emplace_back();
    *entry.mutable_history() = Head(uid).history();
    entry.set_wall_time_millis(static_cast<std::uint64_t>(millis));
    return entry;
  }
  v1::JournalCursor Head(std::uint64_t uid) const {
    v1::JournalCursor head;
    head.set_shard(uid);
    head.mutable_history()->set_term(1);
    head.mutable_history()->set_digest(shards.at(uid).digest);
    head.mutable_history()->set_last_index(shards.at(uid).entries.size());
    return head;
  }

  std::vector<v1::ReplicaInfo> Seeds() override { return {topology.shards(0).replicas(0)}; }
  Result<v1::InfoResponse> Info(const v1::ReplicaInfo& /*to*/, const v1::InfoRequest& /*request*/,
                                Duration /*timeout*/) override {
    v1::InfoResponse info;
    info.set_formed(true);
    info.set_collection(topology.collection());
    info.set_functions_version(functions.version());
    *info.mutable_topology() = topology;
    return info;
  }
  Result<v1::FunctionSet> Functions(const v1::ReplicaInfo& /*to*/, Duration /*timeout*/) override {
    return functions;
  }
  Result<v1::JournalResponse> ReadJournal(const v1::ReplicaInfo& /*to*/,
                                          const v1::JournalRequest& request,
                                          Duration /*timeout*/) override {
    const std::uint64_t uid = request.cursor().shard();
    if (!shards.contains(uid) || shards[uid].down) return Down();
    Shard& shard = shards[uid];
    if (shard.unformed) return FailedPrecondition(Reason::kUnformed, "it is blank");
    const v1::HistoryDigest& after = request.cursor().history();
    if (after.term() != 0 && after.digest() != shard.digest) {
      return FailedPrecondition(Reason::kHistoryChanged, "it went back");
    }
    if (request.kind() == v1::JournalRequest::CONFIRM) shard.confirmed = after.last_index();
    if (request.kind() == v1::JournalRequest::REPORT) report = request.archive();
    v1::JournalResponse page;
    page.set_topology_version(topology.version());
    *page.mutable_cursor() = Head(uid);
    if (request.kind() == v1::JournalRequest::READ && after.last_index() < shard.entries.size()) {
      const v1::JournalEntry& next = shard.entries[after.last_index()];
      *page.mutable_cursor()->mutable_history() = next.has_marker() ? after : next.history();
      if (next.has_marker()) *page.mutable_marker() = next;
      if (!next.has_marker()) page.add_entries(next.SerializeAsString());
    }
    page.set_more(page.cursor().history().last_index() < shard.entries.size());
    page.set_retired(shard.retired && !page.more());
    return page;
  }
  Result<v1::BucketsInfoResponse> BucketsInfo(const v1::ReplicaInfo& /*to*/,
                                              const v1::BucketsInfoRequest& /*request*/,
                                              Duration /*timeout*/) override {
    return Down();
  }
  Result<v1::ReadIndexResponse> ReadIndex(const v1::ReplicaInfo& /*to*/,
                                          const v1::ReadIndexRequest& /*request*/,
                                          Duration /*timeout*/) override {
    return Down();
  }
  Result<v1::ReadBucketResponse> ReadBucket(const v1::ReplicaInfo& /*to*/,
                                            const v1::ReadBucketRequest& /*request*/,
                                            Duration /*timeout*/) override {
    return Down();
  }
  Result<v1::RestoreState> Restore(const v1::ReplicaInfo& /*to*/,
                                   const v1::RestoreRequest& /*request*/,
                                   Duration /*timeout*/) override {
    return Down();
  }
  Result<v1::SalvageResponse> Salvage(const v1::ReplicaInfo& /*to*/,
                                      const v1::SalvageRequest& /*request*/,
                                      Duration /*timeout*/) override {
    return Down();
  }

  v1::Topology topology;
  v1::FunctionSet functions;
  std::map<std::uint64_t, Shard> shards;
  v1::ArchiveReport report;

 private:
  static Status Down() { return Unavailable(Reason::kNone, "it is down"); }
};

}  // namespace etalon::backup
