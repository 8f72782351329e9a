// What the planner asks for. Every action may be done twice, or be found done already: that is
// success. Each carries what it needs to refuse work that is out of date (a UID, a version, a
// disk); whoever carries it out checks that again.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/ids.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/topology.pb.h"
#include "operator/manifest/collection_spec.h"

namespace etalon::controller {

// ---- processes ----
struct Adopt {  // go on as that collection; only while no topology is stored
  CollectionId collection;
};
struct StartStorage {  // with the data directory that it has, or a new one
  std::string name;    // "orders-shard-0-1"
  std::string shard;   // "shard-0"
  ShardUid uid;
  // The shard has a leader: what an earlier replica of that name left behind is of no use any more.
  bool shard_is_led = false;
};
// Only for a replica that its shard's log no longer names, or that was never formed. `discard`: its
// disk is put aside, so that a later start begins with a new one.
struct StopStorage {
  std::string name;
  bool discard = false;
};
// Stops every replica of a shard that is not in the topology. Its volumes stay where they are,
// whatever the retention policy for scaling.
struct StopShard {
  ShardUid shard;
  std::string name;
};
// Gives a replica that its shard's log no longer names an empty disk. A running process is stopped
// first. It does nothing if that process or its pod is no longer `instance`.
struct ReplaceDisk {
  std::string name;
  std::string instance = {};
  bool frees_space = false;  // The old disk must not be kept where it takes the new one's space.
};
// Loads topology `version`, or the newest. Does nothing if it runs.
struct StartRouter {
  std::string name;
  std::uint64_t version = 0;
};
struct RestartRouter {  // gracefully, with topology `version`
  std::string name;
  std::uint64_t version = 0;
};
struct StopRouter {  // gracefully, unless its node is down
  std::string name;
};
struct SetRouters {  // of a platform that rolls them over by itself
  std::uint32_t replicas = 0;
  std::uint64_t version = 0;
};
struct RestartStorage {  // gracefully, with the disk that it has and what it should run with now
  std::string name;
};
struct Declare {  // what the platform keeps for the collection, as the spec asks for it
  std::string object;
};

// ---- declarations ----
// Creation allocates the version: refused when it is there with another content.
struct CreateTopology {
  v1::Topology topology;
};
struct CreateSettings {
  v1::Settings settings;
};
struct CreateForm {  // records what the shard will be formed with, once and for ever
  v1::FormRequest form;
};
// Replaces the form of a bootstrapped shard, which holds a whole topology, with this one, which
// holds only its members and is never sent.
struct CompactForm {
  v1::FormRequest form;
};
struct RecordFormat {  // from then on no program that lacks this data format is started
  std::uint32_t format = 0;
};
// From then on volumes get this size, unless the spec asks for more or allows less.
struct RecordVolumeSize {
  std::uint64_t number = 0;  // The previous one plus one.
  std::uint64_t bytes = 0;
  std::uint64_t capacity_bytes = 0;  // Of the fullest volume, before it has grown.
  std::string why;
};
struct PushTopology {  // to a router, configUpdate Live
  std::string router;
  std::uint64_t version = 0;
};
// A dry run on all of them; if none refuses, committed through the log of each.
struct ApplyTopology {
  std::uint64_t version = 0;
  std::vector<ShardUid> shards;
};
struct ApplyAddresses {  // directly to each of these replicas, which need no leader
  v1::Topology topology;
  std::vector<std::string> replicas;
};
struct ApplySettings {
  std::uint64_t version = 0;
  ShardUid shard;
};

// ---- stored functions ----
// Has a storage load the modules without putting them in force. A rejection is a result too.
struct CheckFunctions {
  std::string replica;
  v1::FunctionSet functions;
};
// Reads the functions in force on a storage, which has at least `version`.
struct FetchFunctions {
  std::string replica;
  std::uint64_t version = 0;
  bool restored = false;  // Reads those of the backup that it restores instead.
};

// ---- restores ----
// Records for good that the collection starts from a backup, whatever the spec says later.
struct RecordRestore {};
// Starts `etalonctl restore` in place of any other run. Does nothing if the run with this digest
// and attempt exists, even if it has ended.
struct StartRestore {
  RestoreSpec restore;  // It has a location.
  std::string digest;   // 8 hex digits that change with the spec.
  std::uint32_t attempt = 0;
};
// Ends the run if necessary, and removes it.
struct StopRestore {};

// ---- the archive of changes ----
// These start `etalonctl backup archive` and the backup that a new window needs. They work like
// StartRestore and StopRestore.
struct StartArchiver {
  BackupSpec backup;  // It is continuous.
  std::string digest;
  std::uint32_t attempt = 0;
};
struct StopArchiver {};
struct StartBase {
  BackupSpec backup;
  std::string digest;  // It also changes with the window.
  std::uint32_t attempt = 0;
};
struct StopBase {};

// ---- shards ----
struct Form {  // as recorded; on these replicas
  ShardUid shard;
  std::vector<std::string> replicas;
};
struct ChangeMember {
  ShardUid shard;
  v1::ChangeMembersRequest::Kind kind = v1::ChangeMembersRequest::ADD_LEARNER;
  MemberId member;
  std::string name;
  std::vector<MemberId> other_voters = {};  // The leader rejects the change if these have changed.
};
struct TransferLeader {
  ShardUid shard;
  std::string to;
};
struct Split {
  ShardUid source;
  ShardUid target;
  std::string task;
};
struct AbortSplit {
  ShardUid source;
  std::string task;
  std::string why;
};
struct RaiseFormat {  // through the shard's log
  ShardUid shard;
  std::uint32_t format = 0;
};
struct Verify {  // Has the replica start reading all of its files.
  std::string replica;
};
// Has the replica start rebuilding its store. Its key names only the shard, so that the requests
// to two replicas are never in flight together.
struct Rebuild {
  ShardUid shard;
  std::string replica = {};
  MemberId member = {};
};
struct Retire {
  ShardUid shard;
};
// Reads the state of the shard from its leader once more: retired, no rows. Then puts the proof on
// record, stops the processes and keeps the volumes under another name.
struct DeleteShard {
  ShardUid shard;
  std::string name;
};

using Action =
    std::variant<Adopt, StartStorage, StopStorage, ReplaceDisk, StartRouter, RestartRouter,
                 StopRouter, SetRouters, RestartStorage, Declare, CreateTopology, CreateSettings,
                 CreateForm, PushTopology, ApplyTopology, ApplySettings, Form, ChangeMember,
                 TransferLeader, Split, AbortSplit, Retire, DeleteShard, RecordFormat, RaiseFormat,
                 ApplyAddresses, CompactForm, CheckFunctions, FetchFunctions, RecordRestore,
                 StartRestore, StopRestore, StopShard, Verify, Rebuild, RecordVolumeSize,
                 StartArchiver, StopArchiver, StartBase, StopBase>;

// "form shard 00c4..." : the same for the same purpose, whatever the details; also what people
// read.
std::string Key(const Action& action);

}  // namespace etalon::controller
