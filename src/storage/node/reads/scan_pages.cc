#include "storage/node/reads/scan_pages.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/bytes.h"
#include "common/random.h"
#include "engine/bucket/sharding_keys.h"
#include "proto/format.h"

namespace etalon::storage {

ScanSchema::ScanSchema(const bucket::StateMachine& state)
    : version(state.topology().version()),
      format(state.version()),
      bucket_count(state.bucket_count()),
      shard_by(state.topology().shard_by()),
      ttl_spaces(state.ttl_spaces()),
      hidden_spaces(DroppedSpaces(state.topology())) {
  for (const v1::Space& space : state.topology().spaces()) {
    const SpaceId number(static_cast<std::uint16_t>(space.number()));
    space_names[number] = space.name();
    if (space.closed()) hidden_spaces.insert(number);
  }
  for (const SpaceId space : hidden_spaces) hidden_digests[""] += Random(space.value()).Next();
  for (const v1::DroppedSpace& space : state.topology().dropped_spaces()) {
    if (!space.name().empty()) ++hidden_digests[space.name()];
  }
}

Result<bool> ScanPageReader::Add(const store::DataKeyParts& parts, std::string_view stored,
                                 Page* page, PageBudget* budget) const {
  const std::uint64_t size =
      parts.prefix.size() + sizeof(std::uint16_t) + parts.key.size() + stored.size();
  if (schema_.hidden_spaces.contains(parts.space)) return budget->SkipExpired(size);
  const auto name = schema_.space_names.find(parts.space);
  // A bucket can arrive before the topology does, and only that says how a value is stored.
  if (name == schema_.space_names.end() && schema_.format >= kMutateFormat) {
    return Unavailable(Reason::kStaleTopology,
                       "the bucket has records of space number " +
                           std::to_string(parts.space.value()) +
                           ", which is not in this replica's topology yet. Retry the call",
                       {.number = schema_.version});
  }
  ETALON_ASSIGN_OR_RETURN(const auto live, expiry_.Open(parts.space, stored));
  if (!live) return budget->SkipExpired(size);
  if (!budget->Add(size)) return false;
  v1::Record* record = page->result.add_records();
  if (name != schema_.space_names.end()) record->set_space(name->second);
  record->set_key(std::string(parts.key));
  record->set_value(std::string(live->value));
  record->set_expires_at_millis(live->expires_at_millis);
  record->set_routing_value(parts.value.value());
  if (parts.sharding_key) {
    bucket::SetShardingKey(schema_.shard_by, *parts.sharding_key, record);
  }
  return true;
}

Result<ScanPageReader::Page> ScanPageReader::ReadRange(std::string_view from, std::string_view end,
                                                       SpaceId space) const {
  Page page;
  PageBudget budget(limit_);
  std::uint32_t skips = 0;
  RoutingValue previous;
  const auto it = view_.NewIterator(from, end);
  while (it->Valid()) {
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(it->key(), schema_.bucket_count));
    const bool skipped = parts.space == store::kRequestSpace || (space && parts.space != space);
    if (!skipped) {
      ETALON_ASSIGN_OR_RETURN(const bool fits, Add(parts, it->value(), &page, &budget));
      if (!fits) {
        page.next = std::string(it->key());
        return page;
      }
    }
    // The client sees the position and may have no grant on a skipped record. So the position never
    // holds its key, and holds its sharding key only if one routing value has very many of them.
    if (skipped && ++skips > kMaxScanSkips && parts.value != previous) {
      page.next = store::RecordPrefix(parts.value, schema_.bucket_count, std::nullopt);
      return page;
    }
    if (skipped && skips > 2 * kMaxScanSkips) {
      page.next = store::RecordKey(std::string(parts.prefix), parts.space, "");
      return page;
    }
    previous = parts.value;
    if (!skipped) {
      it->Next();
    } else if (parts.space < space) {
      it->Seek(store::RecordKey(std::string(parts.prefix), space, ""));
    } else {
      it->Seek(store::DataPrefixEnd(parts.prefix));
    }
  }
  ETALON_RETURN_IF_ERROR(it->status());
  return page;
}

// `from` and Page::next are be32(size of a prefix), that prefix, and the suffix of the first
// record. The prefix is empty unless the previous page has records with the same suffix.
Result<ScanPageReader::Page> ScanPageReader::ReadMerged(const std::vector<std::string>& prefixes,
                                                        const store::KeyRange& suffixes,
                                                        std::string_view from) const {
  std::string_view first;
  if (from.empty()) {
    from = suffixes.begin;
  } else if (!GetSized(&from, &first) || !suffixes.Contains(from)) {
    return InvalidArgument("the cursor was not returned by this scan");
  }
  std::vector<std::unique_ptr<store::Iterator>> runs;
  runs.reserve(prefixes.size());
  for (const std::string& prefix : prefixes) {
    std::string begin = prefix + std::string(from);
    // The previous page has the record with this suffix from each earlier prefix.
    if (prefix < first) begin.push_back('\0');
    runs.push_back(view_.NewIterator(begin, prefix + suffixes.end));
  }
  const auto suffix = [&](std::size_t i) { return runs[i]->key().substr(prefixes[i].size()); };
  Page page;
  PageBudget budget(limit_);
  std::string last;  // The suffix of the last record in the page.
  for (;;) {
    std::optional<std::size_t> least;
    for (std::size_t i = 0; i < runs.size(); ++i) {
      if (!runs[i]->Valid()) {
        ETALON_RETURN_IF_ERROR(runs[i]->status());
      } else if (!least || suffix(i) < suffix(*least)) {
        least = i;
      }
    }
    if (!least) return page;
    store::Iterator& run = *runs[*least];
    ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                            store::ParseDataKey(run.key(), schema_.bucket_count));
    ETALON_ASSIGN_OR_RETURN(const bool fits, Add(parts, run.value(), &page, &budget));
    if (!fits) {
      const std::string_view tied = suffix(*least) == last ? prefixes[*least] : std::string_view();
      PutSized(&page.next, tied);
      page.next.append(suffix(*least));
      return page;
    }
    if (runs.size() > 1) last = suffix(*least);
    run.Next();
  }
}

// A write turns a keyless record into a keyed one, which sorts before it. Pages are read at
// different times, so in store order such a record could move behind the position and be missed.
Result<ScanPageReader::Page> ScanPageReader::ReadWithinValue(RoutingValue value,
                                                             std::string_view from,
                                                             SpaceId space) const {
  const store::KeyRange keyed = store::KeyedRange(value, schema_.bucket_count);
  const std::string end =
      store::DataPrefixEnd(store::RecordPrefix(value, schema_.bucket_count, std::nullopt));
  if (!keyed.Contains(from)) {
    ETALON_ASSIGN_OR_RETURN(Page keyless, ReadRange(from, end, space));
    if (keyless.next.empty()) keyless.next = keyed.begin;
    if (keyless.result.records_size() > 0 || keyless.next != keyed.begin) return keyless;
    from = keyed.begin;
  }
  ETALON_ASSIGN_OR_RETURN(Page page, ReadRange(from, keyed.end, space));
  if (page.next.empty()) page.next = end;
  return page;
}

// A position is a store key. It is the bare prefix of a routing value, unless the records of that
// value need several pages.
Result<ScanPageReader::Page> ScanPageReader::ReadByValue(std::string_view from,
                                                         std::string_view end,
                                                         SpaceId space) const {
  const std::uint32_t count = schema_.bucket_count;
  const Result<RoutingValue> start = store::RoutingValueOf(from, count);
  if (!start.ok()) return InvalidArgument("the cursor or position was not returned by a scan");
  Page page;
  if (from == store::RecordPrefix(*start, count, std::nullopt)) {
    ETALON_ASSIGN_OR_RETURN(page, ReadRange(from, end, space));
    if (page.next.empty()) return page;
    // The page ends with the last routing value that it holds completely.
    ETALON_ASSIGN_OR_RETURN(const RoutingValue cut, store::RoutingValueOf(page.next, count));
    auto& records = *page.result.mutable_records();
    while (!records.empty() && records.rbegin()->routing_value() == cut.value()) {
      records.RemoveLast();
    }
    page.next = store::RecordPrefix(cut, count, std::nullopt);
    if (records.empty()) {
      ETALON_ASSIGN_OR_RETURN(page, ReadWithinValue(cut, store::KeyedRange(cut, count).end, space));
    }
  } else {
    ETALON_ASSIGN_OR_RETURN(page, ReadWithinValue(*start, from, space));
  }
  if (page.next >= end) page.next.clear();
  return page;
}

Result<v1::ScanResult> ScanPageReader::ReadResumable(BucketId bucket, std::string_view position,
                                                     SpaceId space,
                                                     const std::optional<ScanSpan>& span) const {
  const std::uint32_t count = schema_.bucket_count;
  const store::KeyRange base = store::BucketRange({0, bucket.number % count}, count);
  const store::KeyRange range = store::BucketRange(bucket, count);
  if (position.empty()) position = base.begin;
  if (!range.Contains(position)) {
    return InvalidArgument(
        "the position does not belong to this routing value. Pass both from ScanResult.next, or "
        "start with an empty position and a routing value below bucketCount");
  }
  const std::string& end = span ? span->page_end : range.end;
  if (position >= end) return InvalidArgument("end_place must be after the position of the scan");
  ETALON_ASSIGN_OR_RETURN(Page page, ReadByValue(position, end, space));
  if (page.next.empty()) page.next = end;

  // An import cannot create a keyless record once its routing value has too many sharding keys.
  auto& found = *page.result.mutable_records();
  std::stable_partition(found.pointer_begin(), found.pointer_end(), [](const v1::Record* record) {
    return record->sharding_key_case() == v1::Record::SHARDING_KEY_NOT_SET;
  });

  v1::ScanPosition& next = *page.result.mutable_next();
  if (page.next == (span ? span->scan_end : base.end)) {
    next.set_done(true);
    // The position shows the client that this storage has not ignored end_place.
    if (span) next.set_position(std::move(page.next));
  } else {
    ETALON_ASSIGN_OR_RETURN(const RoutingValue at, store::RoutingValueOf(page.next, count));
    next.set_routing_value(at.value());
    next.set_position(std::move(page.next));
  }
  return std::move(page.result);
}

}  // namespace etalon::storage
