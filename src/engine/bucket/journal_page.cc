#include "engine/bucket/journal_page.h"

#include <algorithm>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "engine/bucket/change_journal.h"

namespace etalon::bucket {
namespace {

bool IsInPart(std::uint64_t value, const v1::JournalFilter& filter, std::uint32_t bucket_count) {
  return filter.parts() <= 1 || value % bucket_count % filter.parts() == filter.part();
}

bool Passes(const v1::JournalEvent& event, const v1::JournalFilter& filter,
            std::uint32_t bucket_count) {
  const auto is_selected = [&](const v1::JournalOwner& owner) {
    return filter.has_routing_value() ? owner.routing_value() == filter.routing_value()
                                      : IsInPart(owner.routing_value(), filter, bucket_count);
  };
  const auto is_in_space = [&](const v1::JournalChange& change) {
    return filter.spaces().empty() || change.space() == 0 ||
           std::ranges::binary_search(filter.spaces(), change.space());
  };
  return std::ranges::any_of(event.owners(), is_selected) &&
         std::ranges::any_of(event.changes(), is_in_space);
}

// Divides a stored entry into its events that pass the filter, and all other fields.
bool SplitJournalEntry(std::string_view stored, const JournalPageRead& read, std::string* events,
                       v1::JournalEntry* head) {
  const v1::JournalFilter& filter = read.request.filter();
  const bool all = filter.spaces().empty() && !filter.has_routing_value() && filter.parts() <= 1;
  v1::JournalEvent event;
  try {
    // The events precede the other fields.
    for (protozero::pbf_reader fields(stored.data(), stored.size());
         fields.next() && fields.tag() == v1::JournalEntry::kEventsFieldNumber &&
         fields.has_wire_type(protozero::pbf_wire_type::length_delimited);) {
      const protozero::data_view bytes = fields.get_view();
      const std::string_view field = stored.substr(0, stored.size() - fields.length());
      stored.remove_prefix(field.size());
      if (!all && !event.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return false;
      if (all || Passes(event, filter, read.bucket_count)) events->append(field);
    }
  } catch (const protozero::exception&) {
    return false;
  }
  if (!events->empty()) events->append(stored);
  return head->ParseFromArray(stored.data(), static_cast<int>(stored.size()));
}

}  // namespace

bool HasHistory(const StateMachine& state, const v1::HistoryDigest& position) {
  const v1::HistoryDigest ours = position.term() == state.history().term()
                                     ? state.history()
                                     : state.HistoryAt(Term(position.term()));
  return ours.digest() == position.digest() && ours.last_index() >= position.last_index();
}

v1::JournalCursor HeadOf(const StateMachine& state) {
  v1::JournalCursor head;
  head.set_shard(state.shard().value());
  *head.mutable_history() = state.history();
  head.set_log_time_millis(state.log_time().value());
  return head;
}

bool Concerns(const v1::JournalMarker& marker, const v1::JournalFilter& filter,
              std::uint32_t bucket_count) {
  using Marker = v1::JournalMarker;
  if (marker.kind() == Marker::RETIRED) return false;
  if (marker.buckets().empty()) return true;
  if (filter.has_routing_value()) {
    const std::uint64_t modulus = std::uint64_t{bucket_count} << marker.level();
    return marker.kind() != Marker::ARRIVED &&
           std::ranges::binary_search(marker.buckets(), filter.routing_value() % modulus);
  }
  return (marker.kind() == Marker::ARRIVED || marker.kind() == Marker::RESET) &&
         std::ranges::any_of(marker.buckets(), [&](std::uint32_t bucket) {
           return IsInPart(bucket, filter, bucket_count);
         });
}

Result<v1::JournalResponse> JournalPageRead::Run(const store::Snapshot& snapshot) const {
  v1::JournalResponse page;
  v1::JournalCursor& cursor = *page.mutable_cursor() = request.cursor();
  const LogIndex after(cursor.history().last_index());
  const auto it = snapshot.Iterate(ChangeJournalKey(after.Next()), ChangeJournalKeys().end,
                                   store::ReadMode::kBulk);
  std::size_t bytes = 0;
  std::size_t scanned = 0;
  v1::JournalEntry entry;
  for (; it->Valid(); it->Next()) {
    page.set_more(true);
    if (scanned >= kMaxScannedBytes || (bytes > 0 && bytes >= request.max_bytes())) return page;
    std::string events;
    if (!SplitJournalEntry(it->value(), *this, &events, &entry)) {
      return DataLoss("an entry of the change journal is corrupt");
    }
    if (entry.has_marker() && Concerns(entry.marker(), request.filter(), bucket_count)) {
      *page.mutable_marker() = std::move(entry);
      return page;
    }
    scanned += it->value().size();
    bytes += events.size();
    if (!events.empty()) page.add_entries(std::move(events));
    *cursor.mutable_history() = entry.history();
    cursor.set_log_time_millis(entry.log_time_millis());
  }
  ETALON_RETURN_IF_ERROR(it->status());
  page.set_more(false);
  cursor = head;
  return page;
}

}  // namespace etalon::bucket
