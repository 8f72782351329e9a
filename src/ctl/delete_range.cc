// etalonctl delete-range and erase.
#include <string>

#include "ctl/commands.h"
#include "ctl/store_client.h"

namespace etalon::ctl {
namespace {

Status RunRangeDelete(Target& target, Format format, const v1::Target& key,
                      const api::v1::Change& change, bool keyless) {
  // As a routing value, the number would cover only a tiny part of the bucket.
  if (key.has_bucket()) {
    return InvalidArgument(
        "this command needs a sharding key, not a bucket; truncate empties a space");
  }
  ETALON_ASSIGN_OR_RETURN(const auto store,
                          StoreClient::Open(target, StoreClient::Use::kInteractive));
  if (keyless) {
    ETALON_ASSIGN_OR_RETURN(const auto place, target.BucketOf(key));
    const api::v1::ShardingKey hash = ToShardingKey(RoutingValue(place.routing_value()));
    ETALON_RETURN_IF_ERROR(store->Execute(ChangeRequest(hash, change)).status());
  }
  Status status = store->Execute(ChangeRequest(ToShardingKey(key), change)).status();
  if (status.reason() == Reason::kAmbiguousKey) {
    return {status.code(), status.reason(), status.message() + ". The option --keyless does that"};
  }
  if (status.ok() && format == Format::kJson) PrintJson(nlohmann::json::object());
  return status;
}

}  // namespace

Status DeleteRange(Target& target, Format format, const v1::Target& key, const std::string& space,
                   const DeleteRangeOptions& options) {
  api::v1::Change change;
  change.set_space(space);
  *change.mutable_delete_range() = options.range;
  return RunRangeDelete(target, format, key, change, options.keyless);
}

Status Erase(Target& target, Format format, const v1::Target& key, bool keyless,
             std::optional<Duration> purge_wait) {
  api::v1::Change change;
  change.set_delete_all(true);
  if (!purge_wait) return RunRangeDelete(target, format, key, change, keyless);
  // The purge prints the only JSON value.
  ETALON_RETURN_IF_ERROR(RunRangeDelete(target, Format::kTable, key, change, keyless));
  return Purge(target, format, key, *purge_wait).Annotate("the records are deleted");
}

}  // namespace etalon::ctl
