// The transaction of one run of a stored function. It reads and writes an Overlay, and turns its
// writes into the mutations that the leader logs.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/function/transaction.h"
#include "env/clock.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/functions/function_code.h"
#include "storage/node/functions/overlay.h"

namespace etalon::storage {

// What a call may touch, as of the snapshot that it runs on.
struct FunctionScope {
  BucketId bucket;       // Of a map call, possibly a part of the shard's bucket.
  bool keyless = false;  // Whether the bucket may hold keyless records.
  bool read_only = false;
};

class FunctionTxn final : public function::Transaction {
 public:
  struct Limits {
    std::size_t write_bytes = 0;  // At most bucket::kMaxTxnBytes.
    Deadline deadline;            // For skipping the records of other spaces.
  };

  // The references outlive the transaction. `overlay` has no uncommitted writes.
  FunctionTxn(const FunctionCode& code, const v1::Call& call, FunctionScope scope, Overlay& overlay,
              Limits limits, const Clock& clock)
      : code_(code),
        call_(call),
        scope_(scope),
        overlay_(overlay),
        limits_(limits),
        clock_(clock) {}

  std::optional<function::ShardingKey> sharding_key() const override;
  BucketId bucket() const override { return scope_.bucket; }
  Result<std::optional<std::string>> Get(const function::Table& table,
                                         std::string_view key) override;
  Status Put(const function::Table& table, std::string_view key, std::string_view value) override;
  Status Delete(const function::Table& table, std::string_view key) override;
  Result<std::optional<function::Record>> Next(const function::Table& table,
                                               const function::ScanRange& range,
                                               std::string_view position) override;

  // Adds one mutation for each record that was written.
  Status AddMutations(v1::Effects* effects) const;

 private:
  Result<SpaceId> SpaceOf(const function::Table& table) const;
  // The store key of the table's record with an empty key.
  Result<std::string> PrefixOf(const function::Table& table) const;
  function::ShardingKey Decode(std::string_view sharding_key) const;
  Status Write(const function::Table& table, std::string_view key,
               std::optional<std::string_view> value);
  // Both leave the record in `found_key_` and `found_value_`, and return false at the end.
  Result<bool> NextOfOwner(const function::Table& table, const function::ScanRange& range,
                           std::string_view position);
  Result<bool> NextOfBucket(SpaceId space, const function::ScanRange& range,
                            std::string_view position);

  const FunctionCode& code_;
  const v1::Call& call_;
  const FunctionScope scope_;
  Overlay& overlay_;
  const Limits limits_;
  const Clock& clock_;
  std::size_t written_bytes_ = 0;
  std::string found_key_;  // A store key.
  std::string found_value_;
  std::string position_;
};

}  // namespace etalon::storage
