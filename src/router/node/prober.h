// Drives Health: sends its pings and records its findings as news. See health.h for the events.
#pragma once

#include <memory>
#include <utility>

#include "env/env.h"
#include "router/node/health.h"
#include "router/node/news.h"
#include "router/node/sender.h"

namespace etalon::router {

class Prober {
 public:
  Prober(Env& env, HealthOptions options, Sender& sender, PendingNews& news)
      : env_(env), sender_(sender), news_(news), health_(options) {}

  void SetDirectory(std::shared_ptr<const Directory> directory) {
    TakeHealth(health_.SetDirectory(now(), std::move(directory), env_.random));
  }
  void OnWake(SteadyTime time) {
    if (time >= health_.wake()) TakeHealth(health_.OnWake(time, env_.random));
  }
  void OnPong(const NodeName& from, const v1::Pong& pong) {
    TakeHealth(health_.OnPong(now(), from, pong));
  }
  void OnReplies(const NodeName& from) { health_.OnReplies(from); }
  void OnProof(const NodeName& leader, Term term) {
    TakeHealth(health_.OnProof(now(), leader, term));
  }
  void OnActivity(SteadyTime time, const NodeName& replica) { health_.OnActivity(time, replica); }
  void OnNotLeader(const NodeName& replica, const Hint& hint) {
    TakeHealth(health_.OnNotLeader(now(), replica, hint.leader, hint.term));
  }
  void NoteSilence(const NodeName& replica) { TakeHealth(health_.OnSilence(now(), replica)); }
  void NoteUnreachable(const NodeName& replica) {
    TakeHealth(health_.OnUnreachable(now(), replica));
  }
  void AskReplicas(ShardUid shard) { TakeHealth(health_.Seek(now(), shard)); }

  const Health& health() const { return health_; }

 private:
  SteadyTime now() const { return env_.clock.Now(); }
  void TakeHealth(Health::Output output);

  Env& env_;
  Sender& sender_;
  PendingNews& news_;
  Health health_;
};

}  // namespace etalon::router
