// Sends a replica's Raft messages. It drives the two reasons to delay one: CommitNotices and
// AppendBatches. Only a commit notice can be overtaken by a later message. Core executor only.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "engine/consensus/append_batches.h"
#include "engine/consensus/commit_notices.h"
#include "engine/consensus/consensus.h"
#include "env/env.h"

namespace etalon::consensus {

class MessageSender {
 public:
  using Link = std::function<SendResult(MemberId to, std::string payload)>;

  // The references must outlive the instance.
  MessageSender(Env& env, Consensus& consensus, Link link)
      : env_(env), consensus_(consensus), link_(std::move(link)) {}
  ~MessageSender();
  MessageSender(const MessageSender&) = delete;
  MessageSender& operator=(const MessageSender&) = delete;

  // False if the link has rejected the message. Raft is told about that.
  bool Send(const Message& message);
  // Takes effect with the next Observe.
  void BatchAppends(bool enabled) { batching_ = enabled; }
  // Called after Raft's state may have changed.
  void Observe(const RaftStatus& status, const Members& members);
  void OnMembersChanged() { notices_.Prune(); }

 private:
  bool HoldsNotice(MemberId to, const std::string& append);
  void ScheduleNotices();
  bool HoldsInBatch(MemberId to, const std::string& append);
  void SendBatch(MemberId to);
  bool Transmit(MemberId to, std::string payload);

  Env& env_;
  Consensus& consensus_;
  const Link link_;
  CommitNotices notices_;
  AppendBatches batches_;
  bool batching_ = false;
  Executor::TimerId notice_timer_ = 0;
  Executor::TimerId batch_timer_ = 0;
};

}  // namespace etalon::consensus
