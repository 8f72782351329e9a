// The transaction of one run of a stored function. It reads and writes an Overlay, and turns its
// writes into the mutations that the leader logs.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/function/transaction.h"
#include "env/clock.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/functions/function_code.h"
#include "storage/node/functions/function_log.h"
#include "storage/node/functions/function_reader.h"
#include "storage/node/functions/function_scope.h"
#include "storage/node/functions/overlay.h"

namespace etalon::storage {

class FunctionTxn final : public function::Transaction {
 public:
  // The references outlive the transaction. `overlay` has no uncommitted writes.
  FunctionTxn(const FunctionCode& code, const v1::Call& call, const FunctionScope& scope,
              Overlay& overlay, FunctionTxnLimits limits, const Clock& clock)
      : code_(code),
        call_(call),
        scope_(scope),
        overlay_(overlay),
        max_write_bytes_(limits.write_bytes),
        reader_(code.bucket_count, scope, overlay, limits, clock) {}

  std::optional<function::ShardingKey> sharding_key() const override;
  BucketId bucket() const override { return scope_.bucket; }
  bool HasTtl(std::string_view space) const override;
  Result<UnixTime> Now() const override;
  void Log(std::string line) override { output_.Add(std::move(line)); }
  Result<std::optional<function::RecordValue>> Get(const function::Table& table,
                                                   std::string_view key) override;
  Status Put(const function::Table& table, std::string_view key, std::string_view value) override;
  Status Delete(const function::Table& table, std::string_view key) override;
  Status DeleteRange(const function::Table& table, std::string_view start,
                     std::string_view end) override;
  Status DeleteAll(const std::optional<function::ShardingKey>& owner) override;
  Result<std::optional<function::Record>> Next(const function::Table& table,
                                               const function::ScanRange& range,
                                               std::string_view position) override;

  // Adds the range deletes, and then one change or mutation for each record that was written.
  Status AddWrites(v1::Effects* effects) const;
  FunctionOutput TakeOutput() { return std::move(output_); }

 private:
  struct Owner {
    RoutingValue value;
    std::string sharding_key;
  };

  // Also checks that the call may use the space now.
  Result<SpaceId> SpaceOf(std::string_view name) const;
  Result<SpaceId> OpenOrClosedSpaceOf(std::string_view name) const;
  Result<Owner> OwnerOf(const std::optional<function::ShardingKey>& named) const;
  Result<std::string> StoreKeyOf(const function::Table& table, SpaceId space,
                                 std::string_view key) const;
  function::ShardingKey Decode(std::string_view sharding_key) const;
  // Names the sharding key in a change or mutation, unless it is the call's.
  template <class Item>
  void SetOwner(std::string_view sharding_key, Item& item) const;
  Status CheckFormat(std::string_view what) const;
  Status CheckWritable() const;
  Status ChargeWrite(std::size_t bytes);
  // The value as it is stored under the store key `at`.
  Result<std::string> Encode(const function::Table& table, SpaceId space, const std::string& at,
                             std::string_view value) const;
  Status Write(const function::Table& table, std::string_view key,
               std::optional<std::string_view> value);
  // `change` describes the same records as `suffixes`.
  Status DeleteSuffixes(const std::optional<function::ShardingKey>& named,
                        const store::KeyRange& suffixes, v1::Change change);

  const FunctionCode& code_;
  const v1::Call& call_;
  const FunctionScope& scope_;
  Overlay& overlay_;
  const std::size_t max_write_bytes_;
  FunctionReader reader_;
  std::size_t written_bytes_ = 0;
  std::vector<v1::Change> range_deletes_;
  FunctionOutput output_;
};

}  // namespace etalon::storage
