// What the records of one sharding key must be, given the calls of its only writer.
//
// A record may be absent only once its expiry can have passed, must be absent once it has certainly
// passed, and never returns. No value is written twice, except to renew its record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/time.h"
#include "etalon/v1/call.pb.h"

namespace etalon::sim {

inline constexpr char kLoginSpace[] = "logins";  // The only space with a TTL.
inline constexpr std::uint64_t kDefaultLoginMillis = 1500;

// What is known about the time at which a call was executed.
struct CallTime {
  SteadyTime sent;
  SteadyTime received;
  UnixTime earliest;       // Of the time by which it judged expiries.
  UnixTime earliest_base;  // Of the time from which its TTLs count.
  UnixTime latest;
  UnixTime latest_base;
};

class ExpectedRecords {
 public:
  using Key = std::pair<std::string, std::string>;  // The space and the record key.

  // ---- The writer's calls, one after another. ----
  void OnFound(const Key& key, bool found, const CallTime& time);
  void OnGet(const Key& key, const v1::GetResult& seen, bool with_value, const CallTime& time);
  // `after` is the last key of the earlier pages.
  void OnPage(const v1::PageArgs& args, std::optional<std::string> after,
              const v1::PageResult& page, const CallTime& time);
  // An increment, a touch and a change that keeps an expiry must ask for its previous record.
  void OnMutate(const v1::MutateArgs& args, const v1::MutateResult& result, const CallTime& time);

  // A concurrent read of all logins. `before` is what LoginValues returned when it was sent.
  void OnWatched(std::set<std::string> before, const v1::PageResult& page, const CallTime& time);
  std::set<std::string> LoginValues() const;

  // The key and expiry of the first login that is known to expire after `now`.
  std::optional<std::pair<std::string, UnixTime>> NextToExpire(UnixTime now) const;
  // By this time every record has expired that ever will. Zero if there is none.
  UnixTime LastExpiry() const;
  // The value of a record that may exist, or an empty string.
  std::string ValueOf(const Key& key) const;
  std::size_t CountWithoutExpiry() const;
  std::uint64_t expired() const { return expired_; }
  const std::string& failure() const { return failure_; }  // The first one.

 private:
  struct Record {
    std::string value;
    // The bounds of its expiry in milliseconds since 1970. Both are 0 if it has none.
    std::uint64_t earliest = 0;
    std::uint64_t latest = 0;
    // Its expiry may have passed when it was written, so a later change of that call may not find
    // it.
    bool maybe_born_expired = false;
  };

  // `old` is the record that the change replaces, or null.
  static Record Written(const v1::Change& change, const Record* old, const CallTime& time);
  // Each checks the result of the change against `records`, and applies the change to them.
  void OnIncrement(const v1::Change& change, std::int64_t counter, const CallTime& time,
                   std::map<Key, Record>* records);
  void OnTouch(const v1::Change& change, bool found, const CallTime& time,
               std::map<Key, Record>* records);
  void CheckLive(const Key& key, const std::string& value, std::uint64_t expiry,
                 const CallTime& time);
  void Fail(const Key& key, const std::string& what);

  std::map<Key, Record> records_;
  std::map<std::string, SteadyTime> gone_;  // When each value was first reported as absent.
  std::uint64_t expired_ = 0;
  std::string failure_;
};

}  // namespace etalon::sim
