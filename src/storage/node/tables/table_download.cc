#include "storage/node/tables/table_download.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "engine/bucket/table_chunks.h"

namespace etalon::storage {
namespace {

// Parts that are requested or wait for the disk.
constexpr std::size_t kTablePartsInFlight = 8;
constexpr Duration kFirstPartRetry = std::chrono::milliseconds(300);
constexpr Duration kLongestPartRetry = std::chrono::seconds(2);
// A source holds two tables, so a few are waiting even if this replica keeps up.
constexpr std::ptrdiff_t kUsualBacklog = 2;

Downloader::Options TableDownloadOptions(const TableContext& context, const v1::TableFile& table) {
  return {.part_bytes = context.options.part_bytes / (table.yields() ? 2U : 1U),
          .first_retry = kFirstPartRetry,
          .longest_retry = kLongestPartRetry,
          .requests_postpone_retry = true,
          .check =
              [&disk = context.env.disk, format = context.options.format,
               table](const std::string& path) {
                return format->Check(disk, path, table.first_key(), table.last_key());
              },
          .check_priority = ReadPriority::kForeground};
}

}  // namespace

TableDownload::TableDownload(const TableContext& context, PartPacer& pacer,
                             const v1::TableFile& table, NodeName from, const Done& done)
    : context_(context),
      pacer_(pacer),
      id_(table.id()),
      yields_(table.yields()),
      from_(std::move(from)),
      downloader_(
          context.env, context.env.disk.bulk(), TableDownloadOptions(context, table),
          {.request = [this](std::uint32_t, std::uint64_t offset,
                             std::uint32_t size) { Request(offset, size); },
           .written = [this] { yields_ ? RequestAfterPause() : RequestMore(); },
           .damaged = [done](const Status& why) { done(Aborted(Reason::kNone, why.message())); },
           .done = done}) {
  downloader_.Submit({DiskOp::MakeDir(std::string(bucket::kTablesDir)), DiskOp::SyncDir("")},
                     [] {});
  const std::string path = bucket::TablePath(id_);
  // The source computed the checksum in memory, so it covers every disk and link on the way.
  downloader_.Add(
      0, {.partial_path = path + ".new", .path = path, .size = table.size(), .crc = table.crc()});
  RequestMore();
}

void TableDownload::RequestMore() {
  const std::size_t yielding_window = backlog_ <= 2 * kUsualBacklog ? 1 : 2;
  const std::size_t window = yields_ ? yielding_window : kTablePartsInFlight;
  downloader_.RequestMore(window, window);
}

void TableDownload::RequestAfterPause() {
  const SteadyTime now = context_.Now();
  const std::ptrdiff_t excess = std::max<std::ptrdiff_t>(backlog_ - kUsualBacklog, 0);
  const Duration pause = pacer_.PauseAfter(now - requested_at_) / (1 + excess);
  context_.env.core.PostAt(now + pause, tasks_.Bind([this] { RequestMore(); }));
}

void TableDownload::Request(std::uint64_t offset, std::uint32_t size) {
  requested_at_ = context_.Now();
  v1::TableMessage message;
  message.mutable_read()->set_offset(offset);
  message.mutable_read()->set_size(size);
  context_.Send(from_, id_, std::move(message));
}

void TableDownload::OnPart(v1::TablePart part) {
  downloader_.OnPart(0, part.offset(), std::move(*part.mutable_data()));
}

}  // namespace etalon::storage
