// What can be learned about a message between replicas without stepping it.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "engine/consensus/types.h"
#include "etalon/v1/replication.pb.h"

namespace etalon::consensus {

// The first byte of a payload that holds a Raft message.
inline constexpr char kRaftPayload = 1;
// The same for a v1::LogHandoff.
inline constexpr char kHandoffPayload = 5;

struct PayloadHeader {
  Term term;                 // 0 if the payload is no Raft message.
  bool from_leader = false;  // It is an append, a heartbeat or a snapshot.
  bool heartbeat = false;
  bool append = false;
  // It asks for a vote or a pre-vote. A replica that receives nothing sends no other messages.
  bool campaign = false;
};

// Takes constant time, whatever the size of the payload.
PayloadHeader PeekPayload(std::string_view payload);

// Visits the entries of an append or a handoff. Other payloads have none. Their data are valid only
// during the visit.
void ForEachAppended(std::string_view payload, const std::function<void(const Entry&)>& visit);

// The entries of a handoff, whose data are views into `message`.
std::vector<Entry> EntriesOf(const v1::LogHandoff& message);

}  // namespace etalon::consensus
