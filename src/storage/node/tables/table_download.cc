#include "storage/node/tables/table_download.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/crc32c.h"
#include "engine/bucket/table_chunks.h"

namespace etalon::storage {
namespace {

// Parts that are requested or wait for the disk.
constexpr std::size_t kTablePartsInFlight = 8;
constexpr Duration kFirstPartRetry = std::chrono::milliseconds(300);
constexpr Duration kLongestPartRetry = std::chrono::seconds(2);
// A source holds two tables, so a few are waiting even if this replica keeps up.
constexpr std::ptrdiff_t kUsualBacklog = 2;

}  // namespace

TableDownload::TableDownload(const TableContext& context, PartPacer& pacer, v1::TableFile table,
                             NodeName from, Done done)
    : context_(context),
      pacer_(pacer),
      table_(std::move(table)),
      from_(std::move(from)),
      done_(std::move(done)),
      retry_after_(kFirstPartRetry) {
  Submit({DiskOp::MakeDir(std::string(bucket::kTablesDir)), DiskOp::SyncDir("")}, [] {});
  RequestMore();
}

std::string TableDownload::PartialPath() const { return bucket::TablePath(table_.id()) + ".new"; }

std::uint32_t TableDownload::SizeAt(std::uint64_t offset) const {
  const std::uint64_t part = context_.options.part_bytes / (table_.yields() ? 2 : 1);
  return static_cast<std::uint32_t>(std::min(part, table_.size() - offset));
}

void TableDownload::RequestMore() {
  const std::size_t yielding_window = backlog_ <= 2 * kUsualBacklog ? 1 : 2;
  const std::size_t window = table_.yields() ? yielding_window : kTablePartsInFlight;
  while (requested_ < table_.size() && parts_.size() + writing_ < window) {
    parts_[requested_] = std::nullopt;
    Request(requested_);
    requested_ += SizeAt(requested_);
  }
}

void TableDownload::RequestAfterPause() {
  const SteadyTime now = context_.Now();
  const std::ptrdiff_t excess = std::max<std::ptrdiff_t>(backlog_ - kUsualBacklog, 0);
  const Duration pause = pacer_.PauseAfter(now - requested_at_) / (1 + excess);
  context_.env.core.PostAt(now + pause, [this, running = std::weak_ptr<bool>(running_)] {
    if (!running.expired()) RequestMore();
  });
}

void TableDownload::Request(std::uint64_t offset) {
  requested_at_ = context_.Now();
  retry_at_ = context_.Now() + retry_after_;
  v1::TableMessage message;
  message.mutable_read()->set_offset(offset);
  message.mutable_read()->set_size(SizeAt(offset));
  context_.Send(from_, table_.id(), std::move(message));
}

void TableDownload::OnPart(v1::TablePart part) {
  const auto requested = parts_.find(part.offset());
  if (requested == parts_.end() || part.data().size() != SizeAt(part.offset())) return;
  requested->second = std::move(*part.mutable_data());
  retry_after_ = kFirstPartRetry;
  retry_at_ = context_.Now() + retry_after_;
  while (!parts_.empty() && parts_.begin()->second) {
    std::string data = std::move(parts_.extract(parts_.begin()).mapped()).value_or("");
    crc_ = Crc32cExtend(crc_, data);
    const std::uint64_t offset = std::exchange(written_, written_ + data.size());
    DiskJob job;
    job.push_back(DiskOp::Write(PartialPath(), offset, std::move(data)));
    if (!receiving()) job.push_back(DiskOp::Sync(PartialPath()));
    ++writing_;
    Submit(std::move(job), [this] {
      if (--writing_ == 0 && !receiving()) return Verify();
      if (table_.yields()) return RequestAfterPause();
      RequestMore();
    });
  }
}

void TableDownload::OnTick() {
  if (context_.Now() < retry_at_) return;
  retry_after_ = std::min(2 * retry_after_, kLongestPartRetry);
  for (const auto& [offset, data] : parts_) {
    if (!data) Request(offset);
  }
}

// The source computed the checksum in memory, so it covers every disk and link on the way.
void TableDownload::Verify() {
  if (crc_ != table_.crc()) return End(Aborted(Reason::kNone, "the checksum of the file is wrong"));
  auto verdict = std::make_shared<Status>();
  context_.env.disk.readers().Run(
      ReadPriority::kForeground,
      [&disk = context_.env.disk, format = context_.options.format, path = PartialPath(),
       table = table_,
       verdict] { *verdict = format->Check(disk, path, table.first_key(), table.last_key()); },
      [this, running = std::weak_ptr<bool>(running_), verdict] {
        if (running.expired()) return;
        if (!verdict->ok()) return End(Aborted(Reason::kNone, verdict->message()));
        DiskJob job = {DiskOp::Rename(PartialPath(), bucket::TablePath(table_.id()))};
        job.push_back(DiskOp::SyncDir(std::string(bucket::kTablesDir)));
        Submit(std::move(job), [this] { End(OkStatus()); });
      });
}

void TableDownload::Submit(DiskJob job, std::function<void()> then) {
  context_.env.disk.bulk().Submit(std::move(job), [this, running = std::weak_ptr<bool>(running_),
                                                   then = std::move(then)](const Status& status) {
    if (running.expired()) return;
    if (!status.ok()) return End(status);
    then();
  });
}

void TableDownload::End(const Status& status) {
  running_.reset();
  parts_.clear();
  std::exchange(done_, nullptr)(status);
}

}  // namespace etalon::storage
