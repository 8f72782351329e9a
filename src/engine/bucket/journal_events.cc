#include "engine/bucket/journal_events.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <protozero/pbf_writer.hpp>
#include <string_view>

#include "common/bytes.h"
#include "engine/store/expiring_value.h"

namespace etalon::bucket {
namespace {

// Appends one v1::JournalEvent. Every write passes here, so it builds no message objects.
class JournalEventWriter {
 public:
  explicit JournalEventWriter(ShardState& state)
      : state_(state),
        entry_(*state.journal().events()),
        event_(entry_, v1::JournalEntry::kEventsFieldNumber) {}

  void AddMutation(const Mutation& mutation) {
    const store::DataKeyParts record = Parse(mutation.key);
    // The state does not show the earlier changes of this transaction yet.
    wrote_keyless_ = wrote_keyless_ || (!record.sharding_key && mutation.put);
    const bool removes_keyless =
        record.sharding_key &&
        (wrote_keyless_ || state_.MayHold(store::BaseBucketOf(mutation.key), RecordKind::kKeyless));
    if (!mutation.put) return Add(v1::JournalChange::DELETE, record, {}, removes_keyless);
    const bool has_ttl = state_.ttl_spaces() && state_.ttl_spaces()->contains(record.space);
    const store::ExpiringValue value = has_ttl ? store::DecodeExpiringValue(*mutation.put).value()
                                               : store::ExpiringValue{*mutation.put};
    Add(v1::JournalChange::PUT, record, value, removes_keyless);
  }

  void AddRange(const store::KeyRange& range) {
    store::DataKeyParts first = Parse(range.begin);
    std::string_view end = std::string_view(range.end).substr(first.prefix.size());
    std::uint16_t end_space = 0;
    GetBe16(&end, &end_space);
    if (end_space > first.space.value() + 1) first.space = store::kNoSpace;
    Add(v1::JournalChange::DELETE_RANGE, first, {end});
  }

  void Add(v1::JournalChange::Kind kind, const store::DataKeyParts& record,
           const store::ExpiringValue& value = {}, bool removes_keyless = false) {
    using Change = v1::JournalChange;
    const std::uint32_t owner = OwnerOf(record);
    protozero::pbf_writer change(event_, v1::JournalEvent::kChangesFieldNumber);
    if (kind != Change::PUT) change.add_enum(Change::kKindFieldNumber, kind);
    if (owner != 0) change.add_uint32(Change::kOwnerFieldNumber, owner);
    change.add_uint32(Change::kSpaceFieldNumber, record.space.value());
    AddBytes(change, Change::kKeyFieldNumber, record.key);
    if (!value.value.empty()) AddBytes(change, Change::kValueFieldNumber, value.value);
    if (value.expires_at_millis != 0) {
      change.add_uint64(Change::kExpiresAtMillisFieldNumber, value.expires_at_millis);
    }
    if (removes_keyless) change.add_bool(Change::kRemovesKeylessFieldNumber, true);
  }

 private:
  static void AddBytes(protozero::pbf_writer& writer, std::uint32_t field, std::string_view bytes) {
    writer.add_bytes(field, bytes.data(), bytes.size());
  }

  store::DataKeyParts Parse(std::string_view key) const {
    return store::ParseDataKey(key, state_.bucket_count()).value();
  }

  // A sharding key can have 1 MiB, so each is written once.
  std::uint32_t OwnerOf(const store::DataKeyParts& record) {
    if (record.prefix == first_owner_) return 0;
    std::uint32_t index = 0;
    if (first_owner_.empty()) {
      first_owner_ = record.prefix;
    } else {
      const auto [it, added] = other_owners_.emplace(record.prefix, other_owners_.size() + 1);
      index = it->second;
      if (!added) return index;
    }
    state_.journal().NoteChanged(record.value);
    protozero::pbf_writer owner(event_, v1::JournalEvent::kOwnersFieldNumber);
    owner.add_uint64(v1::JournalOwner::kRoutingValueFieldNumber, record.value.value());
    if (record.sharding_key) {
      AddBytes(owner, v1::JournalOwner::kShardingKeyFieldNumber, *record.sharding_key);
    }
    return index;
  }

  ShardState& state_;
  protozero::pbf_writer entry_;
  protozero::pbf_writer event_;
  std::string_view first_owner_;  // These are record prefixes.
  std::map<std::string_view, std::uint32_t> other_owners_;
  bool wrote_keyless_ = false;
};

}  // namespace

void JournalTransaction(const Txn& txn, ShardState& state) {
  if (txn.mutations.empty() && txn.ranges.empty()) return;
  JournalEventWriter event(state);
  auto range = txn.ranges.begin();
  for (std::size_t i = 0; i <= txn.mutations.size(); ++i) {
    for (; range != txn.ranges.end() && range->before == i; ++range) event.AddRange(range->keys);
    if (i < txn.mutations.size()) event.AddMutation(txn.mutations[i]);
  }
}

void JournalExpiry(const store::DataKeyParts& record, ShardState& state) {
  JournalEventWriter(state).Add(v1::JournalChange::EXPIRED, record);
}

}  // namespace etalon::bucket
