// What the state machine reports to its owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/ids.h"
#include "common/time.h"
#include "engine/bucket/rows.h"
#include "engine/store/keys.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// Told about changes. Called inside Apply, in the order of the changes, right after the store write
// that holds them: after each entry with a control command (it ends a write), and at the end of the
// group for what calls did. Must not call Apply.
class Observer {
 public:
  virtual ~Observer() = default;
  // The row of `bucket` changed, came or went (empty). Marks are already up to date.
  virtual void OnRow(std::uint32_t bucket, const std::optional<Row>& row) = 0;
  // Every row and mark now stands at `level`.
  virtual void OnRebase(std::uint8_t level) = 0;
  // OPEN was applied. The store and its snapshots show exactly the state of this entry now: a
  // snapshot taken here plus every OnDataKey of the set from here on is all there is to send.
  virtual void OnOpened(const Outgoing& transfer) = 0;
  // A call wrote or deleted a record (or wrote the result of a request ID) of a bucket whose row
  // carries an outgoing transfer. Results that expire are not told: the target's copy expires by
  // itself.
  virtual void OnDataKey(std::uint32_t bucket, std::string_view store_key) = 0;
  // The same for a range delete, which lies within the records of one routing value.
  virtual void OnDataRange(std::uint32_t /*bucket*/, const store::KeyRange& /*range*/) {}
  // A call wrote a record that expires at this time into a bucket of level 0.
  virtual void OnExpiringRecord(std::uint32_t /*base_bucket*/, UnixTime /*expiry*/) {}
  virtual void OnTopology() = 0;
  // A checksum marker was applied. The store shows exactly the state of this entry now.
  virtual void OnChecksumMarker(std::uint64_t /*id*/) {}
  // The change journal has a new event with this routing value, or a new marker.
  virtual void OnJournaled(RoutingValue /*value*/) {}
  virtual void OnJournalMarker(const v1::JournalMarker& /*marker*/) {}
};

}  // namespace etalon::bucket
