// Sends responses to clients. Those to calls that arrived in frames are batched until the next
// Flush. A response that the transport does not accept is dropped.
#pragma once

#include <map>
#include <string>

#include "common/logger.h"
#include "router/node/host.h"
#include "router/node/scheduler.h"
#include "router/node/sender.h"

namespace etalon::router {

class Responder {
 public:
  Responder(Logger& log, Sender& sender, Scheduler& scheduler)
      : log_(log), sender_(sender), scheduler_(scheduler) {}

  void Answer(const Caller& caller, const Status& status, std::string&& result);
  void Flush();

  // These two send immediately.
  void Reply(const NodeName& client, const v1::ClientResponse& response);
  void SendReplies(const NodeName& client, v1::ClientReplies replies);

 private:
  Logger& log_;
  Sender& sender_;
  Scheduler& scheduler_;
  std::map<NodeName, v1::ClientReplies> replies_;  // of this turn, to calls that came in frames
};

}  // namespace etalon::router
