#include "storage/node/tables/table_fetcher.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxWantedTables = 64;
constexpr std::ptrdiff_t kMaxTableDownloads = 6;
constexpr Duration kTableWantedFor = std::chrono::seconds(3);
constexpr Duration kTableRetryAfter = std::chrono::seconds(1);

}  // namespace

void TableFetcher::Request::Discard() {
  if (download) std::exchange(download, nullptr)->Discard();
}

TableFetcher::Requests::iterator TableFetcher::Find(std::uint64_t id) {
  return std::find_if(requests_.begin(), requests_.end(),
                      [id](const Request& each) { return each.wanted.table().id() == id; });
}

void TableFetcher::Want(const v1::LoggedTable& table, const NodeName& from) {
  auto request = Find(table.table().id());
  if (request == requests_.end()) {
    if (requests_.size() == kMaxWantedTables) return;
    request = requests_.emplace(requests_.end());
  }
  if (std::exchange(request->from, from) != from) request->Discard();
  request->wanted = table;
  request->expires = context_.Now() + kTableWantedFor;
  StartDownloads();
}

Status TableFetcher::CheckFits(const v1::TableFile& table) const {
  if (!context_.options.format || table.format() != context_.options.format_id()) {
    return Aborted(Reason::kNone, "the file is for another kind of store");
  }
  std::uint64_t needed = table.size() + min_free_bytes_;
  for (const Request& request : requests_) {
    if (request.download && request.download->receiving()) needed += request.wanted.table().size();
  }
  const Result<std::uint64_t> free = context_.env.disk.FreeBytes();
  if (!free.ok() || *free >= needed) return OkStatus();
  return ResourceExhausted("the disk has too little free space", Reason::kDiskFull);
}

// The tables that wait behind a download depend on its rate too. Their rates do not add up, because
// a backlog would then be worked off in a burst, which calls notice.
std::uint64_t TableFetcher::RateFrom(const NodeName& sender) const {
  std::uint64_t rate = 0;
  for (const Request& request : requests_) {
    if (request.from != sender || (request.download && !request.download->receiving())) continue;
    if (request.wanted.rate() == 0) return 0;
    rate = std::max(rate, request.wanted.rate());
  }
  return rate;
}

void TableFetcher::StartDownloads() {
  auto running = std::count_if(requests_.begin(), requests_.end(),
                               [](const Request& each) { return each.download != nullptr; });
  for (auto it = requests_.begin(); it != requests_.end() && running < kMaxTableDownloads; ++it) {
    const auto occupies_sender = [&](const Request& other) {
      return other.download && other.download->receiving() && other.from == it->from;
    };
    if (it->download || context_.Now() < it->retry_at ||
        std::any_of(requests_.begin(), requests_.end(), occupies_sender)) {
      continue;
    }
    if (const Status fits = CheckFits(it->wanted.table()); !fits.ok()) {
      Finish(it, fits);
      continue;
    }
    ++running;
    it->download = std::make_unique<TableDownload>(context_, it->wanted.table(), RateFrom(it->from),
                                                   it->from, [this, it](const Status& status) {
                                                     Finish(it, status);
                                                     StartDownloads();
                                                   });
  }
}

void TableFetcher::OnResponse(const NodeName& from, v1::TableMessage message) {
  const auto request = Find(message.id());
  if (request == requests_.end() || request->from != from || !request->download ||
      !request->download->receiving())
    return;
  if (message.has_part()) {
    request->download->SetRate(RateFrom(from));
    request->download->OnPart(std::move(*message.mutable_part()));
  } else {
    Finish(request, Aborted(Reason::kNone, "the sender does not have the file"));
  }
  StartDownloads();
}

void TableFetcher::Finish(Requests::iterator request, const Status& status) {
  const v1::LoggedTable table = request->wanted;
  const NodeName from = request->from;
  if (status.ok()) {
    requests_.erase(request);
  } else {
    request->Discard();
    request->retry_at = context_.Now() + kTableRetryAfter;
  }
  outcome_(table, from, status);
}

void TableFetcher::OnTick() {
  const SteadyTime now = context_.Now();
  for (Request& request : requests_) {
    if (now >= request.expires) request.Discard();
    if (request.download) request.download->OnTick();
  }
  requests_.remove_if([now](const Request& request) { return now >= request.expires; });
  StartDownloads();
}

}  // namespace etalon::storage
