// The request ID of one call: its expiry, and whether it may have been applied.
#pragma once

#include <chrono>
#include <cstdint>

#include "clock.h"
#include "etalon/api/v1/store.pb.h"
#include "id_table.h"

namespace etalon::client::internal {

// A new ID whose expiry is fixed now.
api::v1::RequestId MintRequestId(std::chrono::milliseconds ttl, Instant now);

class WriteId {
 public:
  // Generates an ID unless `given` names a client. Without a TTL in `given`, the ID outlasts
  // `deadline`. A map call has an empty `sharding_key`.
  WriteId(IdTable* table, const api::v1::RequestId& given, const api::v1::ShardingKey& sharding_key,
          TimePoint deadline, Instant now);
  // Without End, the outcome counts as unknown.
  ~WriteId();
  WriteId(const WriteId&) = delete;
  WriteId& operator=(const WriteId&) = delete;

  // Sets the ID of the next attempt.
  void CopyTo(api::v1::RequestId* id) const;
  // The ID with which the application may repeat the call.
  api::v1::RequestId ForRepeat() const;

  TimePoint expiry() const { return terms_.expiry; }
  bool chose_expiry() const { return chose_expiry_; }
  // Includes what concurrent calls with the same ID may have done.
  Doubt doubt() const;
  void MarkLost() {
    doubt_ = Doubt::kInDoubt;
    lost_ = true;
  }
  // Whether an attempt of this call may have been applied.
  bool lost() const { return lost_; }

  // A shard whose time is `time_millis` has found the ID expired. Raises the expiry and returns
  // true if that is safe, which means that only this process's wall clock is behind.
  bool Raise(std::uint64_t time_millis, TimePoint now);
  // Starts the TTL again for the remaining buckets of a map call. Returns false if another call
  // has used the ID.
  bool Renew(Instant now);
  void End(Outcome outcome);

 private:
  IdTerms TermsForRepeat() const;

  IdTable* const table_;
  IdKey key_;
  IdTerms terms_;
  Doubt doubt_ = Doubt::kNone;
  int raises_ = 0;
  bool chose_expiry_ = true;
  bool lost_ = false;
  bool renewed_ = false;
  bool in_table_ = false;  // A generated ID enters the table only if the application receives it.
};

}  // namespace etalon::client::internal
