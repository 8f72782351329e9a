// The C++ client of Etalon. It balances calls over routers, batches concurrent calls, and retries
// each call until its deadline. Writes carry a request ID, so a retry never applies one twice.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"

namespace grpc {
class ChannelCredentials;
}

namespace etalon::client {

namespace internal {
class Dispatcher;
}

// A user's Secret that is not in a directory, such as one from the Kubernetes API.
struct SecretSource {
  using Files = std::map<std::string, std::string>;  // By name, as in the directory.

  std::string name;  // For error messages.
  // Returns the current files. The client calls it about once a second while in use, from any of
  // its threads but never concurrently, and waits for it. `after_failure` is true if a connection
  // or a login has just failed, so that a cached version may be out of date.
  std::function<Result<Files>(bool after_failure)> read;
};

struct Options {
  // The default time limit of a call, retries included. For scans and map calls it limits the time
  // without progress.
  std::chrono::milliseconds timeout = std::chrono::seconds(30);
  // Null means plaintext.
  std::shared_ptr<grpc::ChannelCredentials> credentials = nullptr;
  // Sent with every gRPC call. Keys are lower case.
  std::map<std::string, std::string> metadata = {};
  // Bounds on the single calls in flight. Further calls wait, until their deadline at most.
  // Up to 65,536 calls or 256 MiB that are being retried do not count.
  std::size_t max_calls_in_flight = 4096;
  std::size_t max_bytes_in_flight = std::size_t{64} << 20;
  // If false, calls fail with UNAVAILABLE as soon as every router has refused a connection. This
  // suits interactive tools, but calls then fail while the only router restarts.
  bool wait_for_router = true;
  // The directory of a user's Secret, to connect with TLS as that user. It excludes `credentials`.
  // The client follows changes of the password, the certificate and the CA without failing a call.
  // It ignores files that are unreadable or do not belong together.
  std::optional<std::string> secret_directory = std::nullopt;
  // The same without files on disk. It excludes `secret_directory`, and supplies no addresses.
  std::optional<SecretSource> secret_source = std::nullopt;
};

struct CallOptions {
  // Replaces Options::timeout. For a scan or map call it limits the whole iteration.
  std::optional<std::chrono::milliseconds> timeout = std::nullopt;
  // The consistency of a read, unless the request message sets it. The default is linearizable.
  std::optional<api::v1::ReadOptions> read = std::nullopt;
  // Replaces the generated request ID, unless the request message has one. Use it to repeat a write
  // safely from another process or after ErrorType::kOutcomeUnknown. A repeat ends with the first
  // result or with kOutcomeUnknown. Take the ID from Client::NewRequestId or Error::request_id: one
  // without an expiry gets it at its first use, and only this process remembers it.
  std::optional<api::v1::RequestId> request_id = std::nullopt;
};

// The text form of a request ID, for storing it or passing it to a client in any language.
std::string FormatRequestId(const api::v1::RequestId& id);
// Ignores surrounding white space. Fails with kInvalidArgument for anything but the text form.
Result<api::v1::RequestId> ParseRequestId(std::string_view text);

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

// The items of a scan or map call, fetched as they are consumed. After a failure it resumes on any
// router, without gaps or repeats. Check error() after the last item. Use it from one thread at a
// time. Destroying it cancels the call.
template <class Item>
class Cursor {
 public:
  // Returns the next page, or an empty one at the end.
  using Fetch = std::function<Result<std::vector<Item>>()>;

  class Iterator {
   public:
    using value_type = Item;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(Cursor* cursor) : cursor_(cursor), item_(cursor->Next()) {}
    Item& operator*() const { return *item_; }
    Iterator& operator++() {
      item_ = cursor_->Next();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return item_ == nullptr; }

   private:
    Cursor* cursor_;
    Item* item_;
  };

  explicit Cursor(Fetch fetch) : fetch_(std::move(fetch)) {}
  Cursor(Cursor&&) noexcept = default;
  Cursor& operator=(Cursor&&) noexcept = default;

  // The next item, valid until the next call. Null at the end and after an error.
  Item* Next() {
    if (next_ == page_.size() && fetch_) {
      Result<std::vector<Item>> page = fetch_();
      if (!page.ok()) error_ = page.error();
      page_ = page.ok() ? *std::move(page) : std::vector<Item>();
      next_ = 0;
      if (page_.empty()) fetch_ = nullptr;
    }
    return next_ < page_.size() ? &page_[next_++] : nullptr;
  }
  Iterator begin() { return Iterator(this); }
  std::default_sentinel_t end() const { return {}; }

  // Why the iteration ended early, if it did.
  const std::optional<Error>& error() const { return error_; }

 private:
  Fetch fetch_;
  std::vector<Item> page_;
  std::size_t next_ = 0;
  std::optional<Error> error_;
};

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
