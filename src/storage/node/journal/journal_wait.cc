#include "storage/node/journal/journal_wait.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "engine/bucket/journal_page.h"

namespace etalon::storage {

JournalWait::JournalWait(const ReplicaView& replica, ReadPool& readers,
                         std::optional<RoutingValue> value)
    : replica_(replica), readers_(readers), up_to_(replica.State().journal().end().index()) {
  const std::uint64_t stored_values = std::uint64_t{replica.State().bucket_count()} << 32U;
  if (value) filter_.set_routing_value(value->value() % stored_values);
}

std::string JournalWait::Poll() {
  const bucket::StateMachine& state = replica_.State();
  if (!state.journal().on()) return "";
  const LogIndex start(state.journal().start().index());
  if (start < found_) {
    return "its change journal to be trimmed, within about " +
           std::to_string(state.topology().changes().retention_seconds()) +
           " s or by `etalonctl changes reset`";
  }
  searched_ = std::max(searched_, start);
  if (searched_ >= up_to_) return "";
  if (!searching_) Search();
  return "a search of its change journal, at entry " + std::to_string(searched_.value());
}

void JournalWait::Search() {
  bucket::JournalPageRead read{
      {}, bucket::HeadOf(replica_.State()), replica_.State().bucket_count()};
  read.request.mutable_cursor()->mutable_history()->set_last_index(searched_.value());
  *read.request.mutable_filter() = filter_;
  const auto page = std::make_shared<Result<v1::JournalResponse>>(v1::JournalResponse());
  searching_ = true;
  readers_.Run(
      ReadPriority::kBackground,
      [page, read = std::move(read), snapshot = replica_.Store().NewSnapshot()] {
        *page = read.Run(*snapshot);
      },
      tasks_.Bind([this, page] { OnPage(*page); }));
}

void JournalWait::OnPage(const Result<v1::JournalResponse>& page) {
  searching_ = false;
  v1::JournalEntry entry;
  if (!page.ok() || (!page->entries().empty() && !entry.ParseFromString(page->entries(0)))) {
    found_ = up_to_;  // What cannot be read may have any event.
    return;
  }
  if (const LogIndex index(entry.history().last_index()); index <= up_to_) {
    found_ = std::max(found_, index);
  }
  searched_ = std::max({searched_, LogIndex(page->cursor().history().last_index()),
                        LogIndex(page->marker().history().last_index())});
  Poll();
}

}  // namespace etalon::storage
