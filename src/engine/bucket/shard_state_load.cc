#include <functional>
#include <optional>

#include "engine/bucket/meta_codec.h"
#include "engine/bucket/shard_state.h"
#include "engine/bucket/state_machine.h"
#include "proto/wire.h"

namespace etalon::bucket {
namespace {

Status Damaged(std::string_view what) {
  return DataLoss("the shard metadata is corrupt: " + std::string(what) +
                  ". The replica must be rebuilt from its peers");
}

// Whether a message was there.
template <class Message>
Result<bool> GetMessage(const store::Snapshot& snapshot, const std::string& key,
                        std::string_view what, Message* message) {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> bytes, snapshot.Get(key));
  if (!bytes) return false;
  if (!message->ParseFromString(*bytes)) return Damaged(what);
  return true;
}

template <class Message>
Status ForEach(const store::Snapshot& snapshot, const store::KeyRange& range, std::string_view what,
               const std::function<bool(const Message&)>& take) {
  const auto it = snapshot.NewIterator(range.begin, range.end);
  Message message;
  for (; it->Valid(); it->Next()) {
    const std::string_view value = it->value();
    if (!message.ParseFromArray(value.data(), static_cast<int>(value.size())) || !take(message)) {
      return Damaged(what);
    }
  }
  return it->status();
}

}  // namespace

Status ShardState::Load(const store::Snapshot& snapshot) {
  ETALON_ASSIGN_OR_RETURN(const bool formed, GetMessage(snapshot, HeaderKey(), "header", &header_));
  if (!formed) {
    return FailedPrecondition(Reason::kUnformed, "this store is uninitialized");
  }
  if (header_.version() > kStateVersion) {
    return FailedPrecondition(Reason::kNewerFormat,
                              "the data is in format " + std::to_string(header_.version()) +
                                  ", and this program supports formats up to " +
                                  std::to_string(kStateVersion) + ". Run a newer version",
                              {.number = header_.version()});
  }
  members_.assign(header_.members().begin(), header_.members().end());
  header_.clear_members();
  time_.OnLoaded();
  ETALON_ASSIGN_OR_RETURN(const bool topology,
                          GetMessage(snapshot, TopologyKey(), "topology", &topology_));
  ETALON_ASSIGN_OR_RETURN(const bool settings,
                          GetMessage(snapshot, SettingsKey(), "settings", &settings_));
  if (!topology || !settings) return Damaged("no topology or no settings");
  if (topology_.bucket_count() == 0 || header_.level() > 20 || modulus() > kModulusCap) {
    return Damaged("the modulus");
  }
  IndexTopology();
  IndexSettings();
  ETALON_ASSIGN_OR_RETURN(const bool restored,
                          GetMessage(snapshot, RestoreKey(), "restore", &restore_.emplace()));
  if (!restored) restore_.reset();
  ETALON_RETURN_IF_ERROR(
      GetMessage(snapshot, RestoreSchemaKey(), "restore", &restore_schema_).status());
  ETALON_RETURN_IF_ERROR(
      GetMessage(snapshot, AbortedFreezesKey(), "aborted transfers", &aborted_freezes_).status());
  ETALON_RETURN_IF_ERROR(
      GetMessage(snapshot, EarlierHistoryKey(), "history", &earlier_history_).status());

  ETALON_RETURN_IF_ERROR(journal_.Load(snapshot));
  ETALON_RETURN_IF_ERROR(kinds_.Load(snapshot, bucket_count()));
  ETALON_RETURN_IF_ERROR(
      ForEach<v1::BucketPage>(snapshot, BucketPageKeys(), "a page of buckets",
                              [this](const v1::BucketPage& page) { return buckets_.Load(page); }));
  ETALON_RETURN_IF_ERROR(ForEach<v1::OutgoingTransfer>(
      snapshot, OutgoingKeys(), "a transfer", [this](const v1::OutgoingTransfer& proto) {
        Outgoing transfer = FromProto(proto);
        outgoing_.emplace(transfer.id, std::move(transfer));
        return true;
      }));
  ETALON_RETURN_IF_ERROR(ForEach<v1::IncomingTransfer>(
      snapshot, IncomingKeys(), "a transfer", [&](const v1::IncomingTransfer& progress) {
        const TransferId id = etalon::FromProto(progress.id());
        v1::IncomingTransfer set;
        const auto found = GetMessage(snapshot, IncomingSetKey(id), "a set", &set);
        incoming_.emplace(id, FromProto(progress, set));
        return found.ok() && *found;
      }));
  ETALON_RETURN_IF_ERROR(
      ForEach<v1::SplitTask>(snapshot, SplitKeys(), "a split", [this](const v1::SplitTask& proto) {
        if (proto.state() < v1::SPLIT_PREPARING || proto.state() > v1::SPLIT_ABORTED) return false;
        splits_.emplace(proto.task(), FromProto(proto));
        return true;
      }));
  return CheckLoaded();
}

Status ShardState::CheckLoaded() const {
  if (buckets_.NextKnown(static_cast<std::uint32_t>(modulus()))) {
    return Damaged("a bucket out of range");
  }
  for (const auto& [bucket, row] : rows()) {
    if (row.transfer && !outgoing_.contains(row.transfer) && !incoming_.contains(row.transfer)) {
      return Damaged("a bucket refers to an unknown transfer");
    }
  }
  const auto carried = [this](const std::vector<BucketEpoch>& set, const TransferId& id) {
    for (const BucketEpoch& member : set) {
      const std::optional<Row> row = FindRow(member.bucket);
      if (!row || row->transfer != id) return false;
    }
    return !set.empty();
  };
  for (const auto& [id, transfer] : outgoing_) {
    if (transfer.level != level() || !carried(transfer.set, id)) {
      return Damaged("a transfer does not match the state of its buckets");
    }
  }
  for (const auto& [id, transfer] : incoming_) {
    if (transfer.level > level() || !carried(Expand(transfer.set, transfer.level), id)) {
      return Damaged("a transfer does not match the state of its buckets");
    }
  }
  return OkStatus();
}

}  // namespace etalon::bucket
