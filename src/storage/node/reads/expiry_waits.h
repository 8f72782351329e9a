// Gives leader reads their time, and keeps those that have met an unsettled expiry until the log
// has reached that time (docs/internals/expiry.md). Each ticket returns to the owner exactly once.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "common/ids.h"
#include "common/time.h"
#include "engine/bucket/record_expiry.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/reads/cold_reads.h"

namespace etalon::storage {

class ExpiryWaits {
 public:
  // As Functions::ExpiryFilterOf.
  using FilterSource = std::function<bucket::ExpiryFilter(RoutingValue, UnixTime read_time)>;

  // One bucket gets half of it, so that a frozen one does not fail the reads of the others.
  static constexpr std::size_t kMaxWaiting = 16384;
  // How often an idle leader with TTL spaces logs the time, for stale reads and the sweeper.
  static constexpr std::chrono::milliseconds kIdleInterval{1000};

  // The references must outlive the instance.
  ExpiryWaits(const ReplicaParts& parts, ColdReads::Owner& owner, FilterSource source)
      : context_(parts.context),
        replica_(parts.replica),
        admission_(parts.admission),
        proposer_(parts.proposer),
        owner_(owner),
        source_(std::move(source)) {}

  // Sets CallTicket::read_time of a leader read, unless an earlier attempt has.
  void SetReadTime(CallTicket& ticket, const v1::Call& call) const;
  bucket::ExpiryFilter FilterOf(RoutingValue value, UnixTime read_time) const {
    return source_(value, read_time);
  }
  // Retries the read in a later turn, once its time is settled or it can no longer be served here.
  void Wait(CallTicket ticket);

  // Entries were applied, or leadership was lost.
  void OnChange();
  void OnTick();

 private:
  void Resume();
  void LogTheTime();
  Status TooLate() const;

  ReplicaContext& context_;
  const ReplicaView& replica_;
  const WriteAdmission& admission_;
  Proposer& proposer_;
  ColdReads::Owner& owner_;
  const FilterSource source_;
  std::map<std::uint32_t, std::deque<CallTicket>> waiting_;  // By bucket, in order of arrival.
  std::size_t count_ = 0;
  bool scheduled_ = false;
  // The last proposal is in flight until its time is applied, or until `propose_again_`.
  UnixTime proposed_;
  SteadyTime propose_again_;
};

}  // namespace etalon::storage
