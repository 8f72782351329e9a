#include "storage/node/tables/table_download.h"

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

Downloader::Options TableDownloadOptions(const TableContext& context, const v1::TableFile& table,
                                         std::uint64_t rate) {
  return {.part_bytes = context.options.part_bytes / (rate != 0 ? 2U : 1U),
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

TableDownload::TableDownload(const TableContext& context, const v1::TableFile& table,
                             std::uint64_t rate, NodeName from, const Done& done)
    : context_(context),
      table_(table),
      from_(std::move(from)),
      rate_(rate),
      downloader_(
          context.env, context.env.disk.bulk(), TableDownloadOptions(context, table, rate),
          {.request = [this](std::uint32_t, std::uint64_t offset,
                             std::uint32_t size) { Request(offset, size); },
           .written = [this] { RequestMore(); },
           .damaged = [done](const Status& why) { done(Aborted(Reason::kNone, why.message())); },
           .done = done}) {
  downloader_.Submit({DiskOp::MakeDir(std::string(bucket::kTablesDir)), DiskOp::SyncDir("")},
                     [] {});
  const std::string path = bucket::TablePath(table.id());
  // The source computed the checksum in memory, so it covers every disk and link on the way.
  downloader_.Add(
      0, {.partial_path = path + ".new", .path = path, .size = table.size(), .crc = table.crc()});
  RequestMore();
}

void TableDownload::RequestMore() {
  timer_.CancelAll();
  while (rate_ == 0 || due_ <= context_.Now()) {
    if (!downloader_.RequestOne(kTablePartsInFlight, kTablePartsInFlight)) return;
  }
  context_.env.core.PostAt(due_, timer_.Bind([this] { RequestMore(); }));
}

void TableDownload::Request(std::uint64_t offset, std::uint32_t size) {
  due_ = context_.budget.NextStep(due_, RecordBytesOfPart(table_, size), rate_);
  v1::TableMessage message;
  message.mutable_read()->set_offset(offset);
  message.mutable_read()->set_size(size);
  context_.Send(from_, table_.id(), std::move(message));
}

void TableDownload::OnPart(v1::TablePart part) {
  context_.budget.Spend(RecordBytesOfPart(table_, part.data().size()));
  downloader_.OnPart(0, part.offset(), std::move(*part.mutable_data()));
}

}  // namespace etalon::storage
