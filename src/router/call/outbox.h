// What is on its way to storages: calls for one peer travel in frames, and the bytes that a peer
// has not answered yet are bounded.
//
// A frame costs both ends far more than a call in it, so few calls wait for others as long as many
// are on their way: a frame leaves with at least as many reads, or writes, as the peer has not
// answered, and in any case when it has some tens, and a quarter of all that the peer has not
// answered, or waited for a millisecond. A call that is alone leaves at the end of the turn.
// Without it calls that come back one by one leave one by one, the more so the more shards they are
// for.
//
// Usage: HasRoom before a call is accepted; Queue for each try; Release when the try has ended,
// answered or not; Flush at the end of a turn with either, and at flush_at().
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/time.h"
#include "env/transport.h"
#include "etalon/v1/call.pb.h"

namespace etalon::router {

class Outbox {
 public:
  // Reads do not wait for the disks that writes wait for.
  enum class Kind : std::uint8_t { kRead, kWrite };

  struct Options {
    std::uint64_t peer_bytes = 16u << 20;  // not answered yet, for one peer
    std::uint64_t frame_bytes = 1u << 20;  // of one frame; a larger call is a frame of its own
    std::size_t enough = 32;               // calls; with a quarter of all they wait for no others
    Duration patience = std::chrono::milliseconds(1);
  };

  explicit Outbox(Options options) : options_(options) {}

  bool HasRoom(const NodeName& peer, std::uint64_t bytes) const;
  // `call` is a serialized v1::Call with that ID.
  void Queue(SteadyTime now, const NodeName& peer, Kind kind, std::uint64_t id, std::string call);
  void Release(const NodeName& peer, Kind kind, std::uint64_t bytes);
  // Nothing is queued.
  bool empty() const { return queued_ == 0; }

  // Sends what need not wait any longer, peers in the order of their names. `send` gets a
  // serialized v1::CallFrame. Returns, with the transport's word, the IDs of calls that did not
  // leave; their bytes are still to be released.
  struct NotSent {
    NodeName peer;
    SendResult why;
    std::vector<std::uint64_t> ids;
  };
  // Each frame begins with the fields of `head`.
  std::vector<NotSent> Flush(
      SteadyTime now, const v1::CallFrame& head,
      const std::function<SendResult(const NodeName& peer, std::string frame)>& send);
  // When something that waits has to leave.
  SteadyTime flush_at() const;

  // Takes back what is queued for this peer: the IDs of calls that did not leave and will not.
  // Their bytes are still to be released.
  std::set<std::uint64_t> TakeBack(const NodeName& peer);
  // Removes those of these calls that have not left. Their bytes have been released.
  void Withdraw(const std::set<std::uint64_t>& ids);

  // Bytes of all peers that are not answered yet.
  std::uint64_t bytes() const { return total_; }

 private:
  struct Call {
    std::uint64_t id;
    Kind kind;
    std::string bytes;
  };
  struct Peer {
    std::uint64_t bytes = 0;             // not answered, what is queued included
    std::array<std::size_t, 2> calls{};  // the same, of each kind
    std::vector<Call> queued;
    SteadyTime since;  // the first of them
  };

  bool Leaves(SteadyTime now, const Peer& peer) const;
  std::vector<Call> TakeQueued(Peer* peer);

  const Options options_;
  std::map<NodeName, Peer> peers_;
  std::size_t queued_ = 0;  // calls
  std::uint64_t total_ = 0;
};

}  // namespace etalon::router
