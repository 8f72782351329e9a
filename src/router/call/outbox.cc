#include "router/call/outbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/check.h"
#include "etalon/v1/call.pb.h"
#include "proto/elements.h"

namespace etalon::router {
namespace {

// As in streams of clients (rpc/limits.h).
constexpr std::size_t kFramesAtWork = 4;

std::size_t Index(Outbox::Kind kind) { return static_cast<std::size_t>(kind); }

}  // namespace

bool Outbox::HasRoom(const NodeName& peer, std::uint64_t bytes) const {
  const auto it = peers_.find(peer);
  // A call larger than the bound goes when nothing else does.
  return it == peers_.end() || it->second.bytes == 0 ||
         it->second.bytes + bytes <= options_.peer_bytes;
}

void Outbox::Queue(SteadyTime now, const NodeName& to, Kind kind, std::uint64_t id,
                   std::string call) {
  Peer& peer = peers_[to];
  if (peer.queued.empty()) peer.since = now;
  peer.bytes += call.size();
  ++peer.calls[Index(kind)];
  total_ += call.size();
  ++queued_;
  peer.queued.push_back({id, kind, std::move(call)});
}

void Outbox::Release(const NodeName& from, Kind kind, std::uint64_t bytes) {
  const auto it = peers_.find(from);
  ETALON_CHECK(it != peers_.end() && it->second.bytes >= bytes && it->second.calls[Index(kind)] > 0,
               "released more than was queued");
  Peer& peer = it->second;
  total_ -= bytes;
  peer.bytes -= bytes;
  --peer.calls[Index(kind)];
  if (peer.bytes == 0 && peer.queued.empty()) peers_.erase(it);
}

std::vector<Outbox::Call> Outbox::TakeQueued(Peer* peer) {
  queued_ -= peer->queued.size();
  return std::exchange(peer->queued, {});
}

std::set<std::uint64_t> Outbox::TakeBack(const NodeName& peer) {
  std::set<std::uint64_t> ids;
  const auto it = peers_.find(peer);
  if (it == peers_.end()) return ids;
  for (const Call& call : TakeQueued(&it->second)) ids.insert(call.id);
  if (it->second.bytes == 0) peers_.erase(it);
  return ids;
}

void Outbox::Withdraw(const std::set<std::uint64_t>& ids) {
  for (auto& [name, peer] : peers_) {
    queued_ -=
        std::erase_if(peer.queued, [&ids](const Call& call) { return ids.contains(call.id); });
  }
  std::erase_if(peers_, [](const auto& peer) {
    return peer.second.bytes == 0 && peer.second.queued.empty();
  });
}

bool Outbox::Leaves(SteadyTime now, const Peer& peer) const {
  if (peer.queued.empty()) return false;
  const std::size_t unanswered = peer.calls[0] + peer.calls[1];
  if (peer.queued.size() >= std::max(options_.enough, unanswered / kFramesAtWork)) return true;
  if (now >= peer.since + options_.patience) return true;
  for (const Kind kind : {Kind::kRead, Kind::kWrite}) {
    const auto waiting = static_cast<std::size_t>(
        std::count_if(peer.queued.begin(), peer.queued.end(),
                      [kind](const Call& call) { return call.kind == kind; }));
    if (waiting > 0 && 2 * waiting >= peer.calls[Index(kind)]) return true;
  }
  return false;
}

SteadyTime Outbox::flush_at() const {
  SteadyTime at = SteadyTime::max();
  if (empty()) return at;
  for (const auto& [name, peer] : peers_) {
    if (!peer.queued.empty()) at = std::min(at, peer.since + options_.patience);
  }
  return at;
}

std::vector<Outbox::NotSent> Outbox::Flush(
    SteadyTime now, const v1::CallFrame& head,
    const std::function<SendResult(const NodeName& peer, std::string frame)>& send) {
  std::vector<NotSent> out;
  for (auto it = peers_.begin(); it != peers_.end();) {
    const auto& [name, peer] = *it;
    if (!Leaves(now, peer)) {
      ++it;
      continue;
    }
    const std::vector<Call> calls = TakeQueued(&it->second);
    for (std::size_t begin = 0; begin < calls.size();) {
      std::string frame = head.SerializeAsString();
      std::uint64_t size = 0;
      std::size_t end = begin;
      while (end < calls.size() &&
             (end == begin || size + calls[end].bytes.size() <= options_.frame_bytes)) {
        size += calls[end].bytes.size();
        ++end;
      }
      frame.reserve(frame.size() + size + (end - begin) * kElementOverhead);
      for (std::size_t i = begin; i < end; ++i) {
        AddElement(&frame, v1::CallFrame::kCallsFieldNumber, calls[i].bytes);
      }
      const SendResult result = send(name, std::move(frame));
      if (result != SendResult::kQueued) {
        out.push_back({name, result, {}});
        for (; begin < end; ++begin) out.back().ids.push_back(calls[begin].id);
      }
      begin = end;
    }
    // All of it may have been given up before it left.
    it = peer.bytes == 0 ? peers_.erase(it) : std::next(it);
  }
  return out;
}

}  // namespace etalon::router
