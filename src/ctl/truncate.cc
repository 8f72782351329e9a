// etalonctl truncate. A space is not contiguous in the store, so it takes one range delete for each
// sharding key. The scan and the deletes are ordinary calls, which follow buckets that move.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "ctl/commands.h"
#include "ctl/progress_bar.h"
#include "ctl/schema.h"
#include "ctl/store_client.h"

namespace etalon::ctl {
namespace {

// Only storages can tell an admin from other users. Without security, every caller is one.
Status RequireAdmin(Target& target) {
  if (!target.router_credentials()) return OkStatus();
  ETALON_RETURN_IF_ERROR(target.ObserveLeaders());
  const auto responded = [](const Replica& replica) { return replica.info.has_value(); };
  if (std::ranges::any_of(target.replicas(), responded)) return OkStatus();
  return Unavailable(Reason::kUnreachableReplicaset,
                     "this command needs an admin user, and no storage is reachable to confirm "
                     "that; check 'etalonctl status'");
}

ShardKey ShardKeyOfRecord(const api::v1::Record& record) {
  const api::v1::ShardingKey& key = record.sharding_key();
  if (key.has_routing_value()) return RoutingValue(key.routing_value());
  if (key.has_int_()) return key.int_();
  return key.has_text() ? key.text() : key.raw();
}

class Truncation {
 public:
  // `store` and `schema` outlive it.
  Truncation(StoreClient& store, const Schema& schema, const std::string& space)
      : store_(store), schema_(schema) {
    change_.set_space(space);
    change_.mutable_delete_range();
  }

  Status Run() {
    ProgressBar bar;
    std::optional<ShardKey> previous;
    auto records = store_.client().ScanAll(change_.space());
    for (const api::v1::Record& record : records) {
      ShardKey key = ShardKeyOfRecord(record);
      if (key != previous) {
        bar.Update(FractionBefore(key), deleted_);
        previous = key;
        batch_.push_back(std::move(key));
      }
      scanned_bytes_ += record.ByteSizeLong();
      if (batch_.size() == kBatchKeys || scanned_bytes_ >= kBatchBytes)
        ETALON_RETURN_IF_ERROR(DeleteBatch());
    }
    return records.error() ? ToStatus(*records.error()) : DeleteBatch();
  }

  // The number of sharding keys. The keyless records of a routing value count as one.
  std::uint64_t deleted() const { return deleted_; }

 private:
  static constexpr std::size_t kBatchKeys = 256;
  // Deleting a large sharding key early spares the scan the rest of its records.
  static constexpr std::size_t kBatchBytes = std::size_t{1} << 20;

  double FractionBefore(const ShardKey& key) const {
    const ShardKey hashed = RoutingValueOf(schema_, key);
    const auto* value = std::get_if<RoutingValue>(&hashed);
    if (value == nullptr) return 0;
    return static_cast<double>(value->value() % schema_.bucket_count) / schema_.bucket_count;
  }

  // The client ends every call at its deadline.
  std::future<Status> StartDelete(const ShardKey& key) {
    const auto promise = std::make_shared<std::promise<Status>>();
    std::future<Status> done = promise->get_future();
    store_.Submit(ChangeRequest(ToShardingKey(key), change_),
                  [promise](const Status& status) { promise->set_value(status); });
    return done;
  }

  // Keyless records go first, because they block the range delete of a key with their hash.
  Status DeleteBatch() {
    std::vector<ShardKey> keyless;
    std::vector<ShardKey> keyed;
    for (ShardKey& key : std::exchange(batch_, {})) {
      (std::holds_alternative<RoutingValue>(key) ? keyless : keyed).push_back(std::move(key));
    }
    scanned_bytes_ = 0;
    ETALON_RETURN_IF_ERROR(DeleteConcurrently(keyless));
    return DeleteConcurrently(keyed);
  }

  Status DeleteConcurrently(const std::vector<ShardKey>& keys) {
    std::vector<std::future<Status>> calls;
    calls.reserve(keys.size());
    for (const ShardKey& key : keys) calls.push_back(StartDelete(key));
    Status first_failure;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      Status status = calls[i].get();
      if (status.reason() == Reason::kAmbiguousKey && first_failure.ok()) {
        // There is a keyless record that the scan has not returned.
        status = StartDelete(RoutingValueOf(schema_, keys[i])).get();
        if (status.ok()) status = StartDelete(keys[i]).get();
      }
      if (status.ok()) ++deleted_;
      if (first_failure.ok()) first_failure = std::move(status);
    }
    return first_failure;
  }

  StoreClient& store_;
  const Schema& schema_;
  api::v1::Change change_;
  std::vector<ShardKey> batch_;
  std::size_t scanned_bytes_ = 0;
  std::uint64_t deleted_ = 0;
};

}  // namespace

Status Truncate(Target& target, Format format, const std::string& space, bool confirmed) {
  ETALON_ASSIGN_OR_RETURN(const Schema schema, FetchSchema(target));
  ETALON_RETURN_IF_ERROR(RequireAdmin(target));
  ETALON_RETURN_IF_ERROR(CheckSpace(schema.spaces, space));
  if (!confirmed) {
    return FailedPrecondition(
        Reason::kNone, fmt::format("truncate deletes every record of space '{}' in collection "
                                   "'{}'. To proceed, repeat with --yes-lose-data",
                                   space, schema.collection));
  }
  ETALON_ASSIGN_OR_RETURN(const auto store, StoreClient::Open(target, StoreClient::Use::kBulk));
  Truncation truncation(*store, schema, space);
  const Status status = truncation.Run();
  const std::string keys = Count(truncation.deleted(), "sharding key");
  if (!status.ok())
    return status.Annotate("truncate stopped after " + keys + ", and can be repeated");
  PrintResult(format, fmt::format("Deleted the records of {} from space {}.", keys, space),
              {{"space", space}, {"shardKeys", truncation.deleted()}});
  return OkStatus();
}

}  // namespace etalon::ctl
