// Passes the end of the log from a replica that cannot lead to one that can. Raft elects only a
// replica whose log is as up to date as its voters', so a shard would otherwise stay without a
// leader although a majority is running. docs/internals/damage.md has the argument.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/ids.h"
#include "common/unique_function.h"
#include "engine/consensus/consensus.h"
#include "etalon/v1/replication.pb.h"

namespace etalon::consensus {

// Adds about `max_bytes` of the entries after `after` to `slice`, and sets its `after` and
// `after_term`. The log has that entry and at least one more. As Log::Read.
Log::Answer ReadLogSlice(Log& log, LogIndex after, std::uint64_t max_bytes, v1::LogHandoff* slice);

class LogHandoff {
 public:
  using Send = UniqueFunction<void(MemberId to, std::string payload)>;

  // `consensus` and `log` must outlive the instance. A message has about `max_bytes` of entries.
  LogHandoff(MemberId self, Consensus& consensus, Log& log, std::uint64_t max_bytes, Send send)
      : self_(self),
        consensus_(consensus),
        log_(log),
        max_bytes_(max_bytes),
        send_(std::move(send)) {}

  // A replica that cannot apply its log does not know the current members, so it also offers its
  // log to the senders of messages.
  void NoteSender(MemberId sender);
  // Tells the others where this log ends, unless there is a leader. This also shows that the
  // replica is alive.
  void Announce(const Members& members);
  // Takes a payload of kHandoffPayload without its first byte. Only entries of members are adopted.
  void OnMessage(MemberId from, bool from_member, std::string_view bytes);
  // The log has fetched entries, for which a request may be waiting.
  void OnFetched();

 private:
  v1::LogHandoff DescribeEnd() const;
  void Serve(MemberId to, LogIndex after);
  void Adopt(MemberId from, const v1::LogHandoff& message);
  bool IsAhead(const v1::LogHandoff& message) const;
  void Transmit(MemberId to, const v1::LogHandoff& message);

  const MemberId self_;
  Consensus& consensus_;
  Log& log_;
  const std::uint64_t max_bytes_;
  Send send_;
  std::set<MemberId> senders_;
  std::map<MemberId, LogIndex> waiting_;  // The requests whose entries are being fetched.
};

}  // namespace etalon::consensus
