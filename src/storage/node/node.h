// One storage process without gRPC: identity, the shard's replica, and what other nodes
// ask of it.
//
// Threads: everything on env.core. A crash is the destruction of the node; destructors write
// nothing.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/log/log.h"
#include "engine/store/store_set.h"
#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/admin.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/options.h"
#include "storage/node/base/replica_files.h"
#include "storage/node/base/stats.h"
#include "storage/node/calls/replies.h"
#include "storage/node/membership/bootstrap.h"
#include "storage/node/membership/forced_recovery.h"
#include "storage/node/salvage/rebuild.h"
#include "storage/node/shard.h"

namespace etalon::storage {

class Node final : private ShardHost, private ReplicaFiles::User {
 public:
  // `stores` is not opened yet: the node does that. `fatal` is called once when the node cannot go
  // on; the process must end then, and start again only if the status says so. `budget` is shared
  // with the threads of the store. If it is null, the node makes its own.
  Node(Env env, NodeOptions options, store::StoreFactory& stores,
       UniqueFunction<void(const Status&)> fatal,
       std::shared_ptr<BackgroundBudget> budget = nullptr);
  ~Node() override;

  // Reads the disk (synchronously) and begins to serve. Failures, with nothing wiped: FOREIGN_DISK,
  // NEWER_FORMAT, DATA_LOSS ("this disk counts as lost").
  Status Start();
  void OnMessage(const NodeName& from, Lane lane, std::string_view bytes);
  // Hands leadership over if it leads, finishes what is in flight, then calls `done`; at the
  // deadline at the latest.
  void Shutdown(Deadline deadline, UniqueFunction<void()> done);
  // Replay done, identity right, serving. Never leadership, quorum or lag. A blank disk that waits
  // to join serves too: it answers "unformed".
  bool Serving() const { return shard_ != nullptr && !ended_; }
  // Whether it is a voter that has applied everything that its shard had committed a moment ago.
  // Only such a replica counts towards a quorum that can commit without delay.
  bool IsCaughtUpVoter() const;

  const Identity& identity() const { return identity_; }
  const Rebuild& rebuild() const { return rebuild_; }
  const Shard* shard() const { return shard_.get(); }

 private:
  // ShardHost
  void Send(const NodeName& to, Lane lane, v1::NodeMessage message) override;
  void SendReply(const NodeName& to, std::string reply) override;
  bool MayReply(const NodeName& to) const override { return !replies_.Enough(to); }
  void Fatal(const Status& status) override;
  void OnChecksumMarker(std::uint64_t id) override;

  // ReplicaFiles::User, besides Fatal
  void StopShard() override;
  Status StartShard() override;

  bool Busy() const { return bootstrap_.running() || recovery_.running() || rebuild_.switching(); }
  void Form(const v1::FormRequest& request, Bootstrap::Done done);
  void Recover(const v1::RecoverRequest& request, ForcedRecovery::Done done);
  Status StartRebuild(const v1::RebuildRequest& request);

  void OnAdmin(const NodeName& from, const v1::AdminCall& call);
  void OnCalls(const NodeName& from, std::string_view bytes);
  void OnSalvage(const NodeName& from, const v1::SalvageMessage& message);
  void OnPing(const NodeName& from, const v1::Ping& ping);
  void OnFetchTopology(const NodeName& from, const v1::FetchTopology& request);
  void OnMapRun(const NodeName& from, const v1::MapRun& request);
  void OnJournalRequest(const NodeName& from, v1::JournalRequest request);
  void FlushReplies();
  // Measures the lag of the loop, and keeps the connections to the members open.
  void Tick();
  void WaitQuiet(Deadline deadline, std::shared_ptr<UniqueFunction<void()>> done);
  Status Unformed() const;

  Env env_;
  const NodeOptions options_;
  UniqueFunction<void(const Status&)> fatal_;
  Identity identity_;
  Stats stats_;
  const std::shared_ptr<BackgroundBudget> budget_;
  SteadyTime started_;
  bool ended_ = false;
  bool ticking_ = false;

  ReplicaFiles files_;
  Bootstrap bootstrap_{env_, identity_, files_, *this};
  ForcedRecovery recovery_{env_, identity_, files_, *this};
  Rebuild rebuild_{env_, options_, identity_, files_, *this, *this};
  std::unique_ptr<Shard> shard_;
  std::unique_ptr<Admin> admin_;

  Replies replies_;
  bool flush_scheduled_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::storage
