// Corrects the TTLs that counted from a wrong time (docs/internals/expiry.md, "Corrections").
//
// A record whose TTL counts from an unconfirmed time stores the ID of a period. The period keeps
// counting that time. If the wall clocks turn out to be behind it, all its records expire earlier
// by the difference, and none of them has to be rewritten.
#pragma once

#include <cstdint>

#include "common/ids.h"
#include "common/time.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// A short-lived view of the periods in a header.
class TtlPeriods {
 public:
  // Above this number the oldest period is dropped, with its correction.
  static constexpr int kMax = 64;

  explicit TtlPeriods(v1::StateHeader& header)
      : header_(header), periods_(*header.mutable_time()->mutable_periods()) {}

  // What the time of an unconfirmed period would be at the header's time, before its correction.
  static UnixTime TimeOf(const v1::TtlPeriod& period, const v1::StateHeader& header);

  // The ID of the period for TTLs that count from `base`. It begins one if necessary.
  std::uint64_t IdFor(UnixTime base);
  // The collection time has jumped or gone back by this much, which says nothing about a period.
  void OnStep(UnixTime::duration step);
  // Corrects the unconfirmed periods that are ahead of `time`, and returns whether there were any.
  bool CorrectTo(UnixTime time);
  // Withdraws the corrections of unconfirmed periods whose time the collection time has jumped back
  // to, since it may have been the right one. Returns whether there were any.
  bool WithdrawCorrections();
  // Confirms those that began by this log time.
  void ConfirmUntil(LogTime began);
  // Takes a period of another shard. If it is unconfirmed, `time_micros` is its current time.
  // Returns whether that may change the expiry of a record of either shard.
  bool Adopt(const v1::TtlPeriod& period);

 private:
  v1::TtlPeriod& Begin(std::uint64_t id, std::uint64_t time_micros);
  void Anchor(v1::TtlPeriod& period, std::uint64_t time_micros) const;

  const v1::StateHeader& header_;
  google::protobuf::RepeatedPtrField<v1::TtlPeriod>& periods_;
};

}  // namespace etalon::bucket
