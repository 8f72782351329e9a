// The C++ client of Etalon. It balances calls over routers, batches concurrent calls, and retries
// each call until its deadline. Writes carry a request ID, so a retry never applies one twice.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "etalon/cursor.h"
#include "etalon/options.h"
#include "etalon/records.h"
#include "etalon/result.h"
#include "etalon/watch.h"

namespace etalon::client {

namespace internal {
class Dispatcher;
}

// The buckets on which a map call runs.
class Buckets {
 public:
  static Buckets All() { return {true, {}}; }
  // An empty list selects no bucket.
  static Buckets Only(std::vector<std::uint32_t> numbers) { return {false, std::move(numbers)}; }

  bool all() const { return all_; }
  const std::vector<std::uint32_t>& numbers() const { return numbers_; }

 private:
  Buckets(bool all, std::vector<std::uint32_t> numbers) : all_(all), numbers_(std::move(numbers)) {}

  bool all_;
  std::vector<std::uint32_t> numbers_;
};

struct [[nodiscard]] MapWriteResult {
  std::vector<api::v1::MapResult> results = {};  // After an error, those that arrived before it.
  std::optional<Error> error = std::nullopt;     // Why the call ended early, if it did.
};

// The error of a map call on one bucket, for a result whose has_error() is true.
Error ErrorOf(const api::v1::MapResult& result);

// Thread-safe. Share one client among all threads, so that their calls are batched. A client does
// not survive fork(): in the child its calls fail at once, and so does Connect.
class Client {
 public:
  // Receives the outcome of a single call. A Response never holds the `error` case.
  using Callback = std::function<void(Result<api::v1::Response>)>;

  // Each address is "host:port", and every IP address of a host name is used as a router.
  // With Options::secret_directory, an empty list selects the addresses in the Secret.
  // Connections open on demand, so this fails only for malformed addresses, options or files.
  static Result<std::unique_ptr<Client>> Connect(const std::vector<std::string>& addresses,
                                                 Options options = {});
  // Calls Close(). Do not destroy a client in a callback.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Returns the value, or nullopt if there is no such record.
  Result<std::optional<std::string>> Get(const ShardingKey& sharding_key, std::string space,
                                         std::string key, const CallOptions& options = {});
  // Like Get, with the record's expiry.
  Result<api::v1::GetResponse> GetRecord(const ShardingKey& sharding_key, std::string space,
                                         std::string key, const CallOptions& options = {});
  // Reads up to 1,000 records of any sharding keys. The values are in the order of the requests.
  Result<std::vector<std::optional<std::string>>> BatchGet(
      std::vector<api::v1::GetRequest> requests, const CallOptions& options = {});

  // Creates or replaces a record.
  Status Put(const ShardingKey& sharding_key, std::string space, std::string key, std::string value,
             const CallOptions& options = {});
  // Creates a record, or fails with kKeyExists.
  Status Insert(const ShardingKey& sharding_key, std::string space, std::string key,
                std::string value, const CallOptions& options = {});
  // Replaces a record, or fails with kKeyNotFound.
  Status Update(const ShardingKey& sharding_key, std::string space, std::string key,
                std::string value, const CallOptions& options = {});
  // Deletes a record. A missing record is not an error.
  Status Delete(const ShardingKey& sharding_key, std::string space, std::string key,
                const CallOptions& options = {});
  // Applies all mutations atomically, or fails with kConditionFailed.
  Status Txn(const Transaction& transaction, const CallOptions& options = {});

  // The methods from here to ScanRange need version 0.3.0.

  // These replace the space's default TTL.
  Status Put(const ShardingKey& sharding_key, std::string space, std::string key, std::string value,
             const Expiry& expiry, const CallOptions& options = {});
  Status Insert(const ShardingKey& sharding_key, std::string space, std::string key,
                std::string value, const Expiry& expiry, const CallOptions& options = {});
  Status Update(const ShardingKey& sharding_key, std::string space, std::string key,
                std::string value, const Expiry& expiry, const CallOptions& options = {});
  // These return the previous value, or nullopt if there was no record. They need the Read grant.
  Result<std::optional<std::string>> GetAndPut(const ShardingKey& sharding_key, std::string space,
                                               std::string key, std::string value,
                                               const std::optional<Expiry>& expiry = std::nullopt,
                                               const CallOptions& options = {});
  Result<std::optional<std::string>> GetAndDelete(const ShardingKey& sharding_key,
                                                  std::string space, std::string key,
                                                  const CallOptions& options = {});
  // Deletes a record and returns whether it existed. It needs the Read grant.
  Result<bool> Remove(const ShardingKey& sharding_key, std::string space, std::string key,
                      const CallOptions& options = {});
  // Deletes these keys atomically, however many there are.
  Status DeleteRange(const ShardingKey& sharding_key, std::string space, const KeyRange& range,
                     const CallOptions& options = {});
  // Deletes the sharding key's records in all spaces atomically. It needs the Write grant on "*".
  Status DeleteAll(const ShardingKey& sharding_key, const CallOptions& options = {});
  // Reads one page of at most about 1 MiB. Only the last page has no token, and only it can be
  // empty.
  Result<api::v1::ScanPageResponse> ScanPage(const ShardingKey& sharding_key, std::string space,
                                             const RangeOptions& scan = {},
                                             const CallOptions& options = {});
  // Iterates over the records of all such pages.
  Cursor<api::v1::PageRecord> ScanRange(const ShardingKey& sharding_key, std::string space,
                                        const RangeOptions& scan = {},
                                        const CallOptions& options = {});

  // The next three methods need version 0.4.0.

  // Adds `by` to a decimal counter and returns the sum. A missing record counts as 0 and gets
  // `expiry`, while an existing one keeps its own. Fails with kNotANumber or kCounterOverflow. It
  // needs the Read grant.
  Result<std::int64_t> Increment(const ShardingKey& sharding_key, std::string space,
                                 std::string key, std::int64_t by = 1,
                                 const std::optional<Expiry>& expiry = std::nullopt,
                                 const CallOptions& options = {});
  // Sets a record's expiry, by default to the TTL of its space. Returns whether the record exists.
  Result<bool> Touch(const ShardingKey& sharding_key, std::string space, std::string key,
                     const std::optional<Expiry>& expiry = std::nullopt,
                     const CallOptions& options = {});
  // Like Txn, and returns the results of the transaction's increments and touches.
  Result<api::v1::MutateResponse> Mutate(const Transaction& transaction,
                                         const CallOptions& options = {});

  // Runs the stored function "module.function" and returns its result as JSON.
  Result<std::string> Call(const ShardingKey& sharding_key, std::string function,
                           std::string args_json = {}, const CallOptions& options = {});

  // Iterates over the records of a sharding key or a bucket. A request with neither reads the
  // whole collection and logs a warning.
  Cursor<api::v1::Record> Scan(api::v1::ScanRequest request, const CallOptions& options = {});
  // Iterates over the records of one sharding key in one space, sorted by key.
  Cursor<api::v1::Record> Scan(const ShardingKey& sharding_key, std::string space,
                               const CallOptions& options = {});
  // Iterates over the records of the whole collection. The request must have no scope.
  Cursor<api::v1::Record> ScanAll(api::v1::ScanRequest request, const CallOptions& options = {});
  Cursor<api::v1::Record> ScanAll(std::string space, const CallOptions& options = {});

  // Runs a read-only stored function on each bucket, as the results are consumed. A function's
  // error is part of its bucket's result.
  Cursor<api::v1::MapResult> MapRead(const Buckets& buckets, std::string function,
                                     std::string args_json = {}, const CallOptions& options = {});
  // Runs a read-write stored function on each bucket, and returns when it has run on all.
  MapWriteResult MapWrite(const Buckets& buckets, std::string function, std::string args_json = {},
                          const CallOptions& options = {});
  // The same, but it passes each result to `on_result` on the calling thread instead of keeping it.
  Status MapWrite(const Buckets& buckets, std::string function, std::string args_json,
                  const CallOptions& options,
                  const std::function<void(api::v1::MapResult&)>& on_result);
  // Prefer MapRead and MapWrite. Here an empty list of buckets selects all, and a write runs only
  // if its results are read. Both cases log a warning.
  Cursor<api::v1::MapResult> MapCall(api::v1::MapCallRequest request,
                                     const CallOptions& options = {});

  // Iterates over the collection's changes without end. It needs version 0.4.0. The first batch has
  // no events, and an idle watch has a batch about every 5 s.
  //
  // The timeout limits only the wait for the first batch. After it, the client resumes a broken
  // stream for as long as it takes, and meanwhile returns empty batches with an `outage`. After
  // kCursorExpired or kHistoryChanged, take a new token and scan again.
  //
  // For a consumer, asking for the next batch confirms that it has processed the previous one.
  // Destroying the cursor waits up to 5 s for a confirmation in flight.
  Cursor<ChangeBatch> Watch(api::v1::WatchRequest request, const CallOptions& options = {});

  // Returns a random ID that expires `ttl` from now, or 600 s at most. Store it before the first
  // call, so that any process can repeat the write. Nothing is sent in the last 5 s of the TTL.
  api::v1::RequestId NewRequestId(std::chrono::milliseconds ttl = std::chrono::seconds(300));

  // Starts any single call. The client sets the request's `id` and `timeout_millis`. Submit blocks
  // only while the bounds on calls in flight are reached.
  //
  // `done` runs exactly once: on the client's thread, or before Submit returns if the call is
  // rejected without being queued. It must not block or throw. It may call Submit, which then never
  // waits, but no blocking method.
  void Submit(api::v1::Request request, const CallOptions& options, Callback done);
  // The blocking form of Submit.
  Result<api::v1::Response> Execute(api::v1::Request request, const CallOptions& options = {});

  // The number of retries so far, in total and by cause, such as "UNAVAILABLE/NON_MASTER".
  std::uint64_t retries() const;
  std::map<std::string, std::uint64_t> retries_by_cause() const;

  // Fails all calls in flight and all later ones with CANCELLED, or with kOutcomeUnknown for writes
  // that were sent. Unless a callback calls it, it returns after the last callback.
  void Close();

 private:
  explicit Client(std::shared_ptr<internal::Dispatcher> dispatcher);

  std::shared_ptr<internal::Dispatcher> dispatcher_;
};

}  // namespace etalon::client
