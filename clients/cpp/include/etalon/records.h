// The arguments that select and change records.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"

namespace etalon::client {

// An integer for a collection that is sharded by Int64, or any bytes for one sharded by String.
class ShardingKey {
 public:
  // NOLINTBEGIN(google-explicit-constructor)
  template <std::integral Integer>
  ShardingKey(Integer value) {
    key_.set_int_(static_cast<std::int64_t>(value));
  }
  ShardingKey(std::string value) { key_.set_raw(std::move(value)); }
  ShardingKey(std::string_view value) : ShardingKey(std::string(value)) {}
  ShardingKey(const char* value) : ShardingKey(std::string(value)) {}
  ShardingKey(api::v1::ShardingKey key) : key_(std::move(key)) {}
  // NOLINTEND(google-explicit-constructor)

  const api::v1::ShardingKey& proto() const { return key_; }

 private:
  api::v1::ShardingKey key_;
};

// When a record expires. Spaces without a TTL reject it.
class Expiry {
 public:
  // This long after the write: from 1 ms to 100 years.
  static Expiry After(std::chrono::milliseconds ttl);
  template <class Duration>
  static Expiry At(std::chrono::sys_time<Duration> time) {
    return SinceEpoch(std::chrono::ceil<std::chrono::milliseconds>(time.time_since_epoch()));
  }
  static Expiry Never();
  // As before the write, or by the space's default for a new record.
  static Expiry Keep();

  const api::v1::Expiry& proto() const { return expiry_; }

 private:
  explicit Expiry(api::v1::Expiry expiry) : expiry_(std::move(expiry)) {}
  static Expiry SinceEpoch(std::chrono::milliseconds time);

  api::v1::Expiry expiry_;
};

// The keys that satisfy all three fields. A delete rejects the default, so that a forgotten bound
// deletes nothing: select all keys with {.prefix = ""}.
struct KeyRange {
  std::string start = {};  // Inclusive.
  std::string end = {};    // Exclusive. Empty means no end.
  std::optional<std::string> prefix = std::nullopt;
};

struct RangeOptions {
  KeyRange range = {};
  bool reverse = false;    // From the last key to the first.
  bool keys_only = false;  // Leaves out the values.
  // The maximum number of records. For ScanPage, up to 10,000, and 0 means 1,000. For ScanRange, 0
  // means all.
  std::uint32_t limit = 0;
  // The next_page_token of a page with the same sharding key, space, range and direction. It may
  // come from an untrusted caller.
  std::string page_token = {};
};

// The conditions and mutations of a transaction on the records of one sharding key.
class Transaction {
 public:
  explicit Transaction(const ShardingKey& sharding_key);

  Transaction& IfExists(std::string space, std::string key);
  Transaction& IfMissing(std::string space, std::string key);
  Transaction& IfEquals(std::string space, std::string key, std::string value);
  Transaction& Put(std::string space, std::string key, std::string value);
  Transaction& Delete(std::string space, std::string key);
  // These three need version 0.3.0. They work like the methods of Client.
  Transaction& Put(std::string space, std::string key, std::string value, const Expiry& expiry);
  Transaction& DeleteRange(std::string space, const KeyRange& range);
  Transaction& DeleteAll();
  // These two need version 0.4.0. Client::Mutate returns their results.
  Transaction& Increment(std::string space, std::string key, std::int64_t by = 1,
                         const std::optional<Expiry>& expiry = std::nullopt);
  Transaction& Touch(std::string space, std::string key,
                     const std::optional<Expiry>& expiry = std::nullopt);

  // The request for Client::Submit. Fails with kInvalidArgument for a range without bounds.
  Result<api::v1::Request> ToRequest() const;
  // Prefer ToRequest. A step that needs version 0.3.0 is an empty mutation here, which routers
  // reject.
  const api::v1::TxnRequest& proto() const { return request_; }

 private:
  api::v1::Change* AddChange();

  api::v1::TxnRequest request_;
  std::map<int, api::v1::Change> changes_;  // By the index of the empty mutation.
  bool unbounded_delete_ = false;
};

}  // namespace etalon::client
