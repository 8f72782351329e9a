// Schedules the downloads of the table files that a replica wants: one at a time from each sender,
// in the order of the requests.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "storage/node/tables/table_download.h"

namespace etalon::storage {

class TableFetcher {
 public:
  // The status is that of TableDownload, or ABORTED if the sender lacks the file or it has another
  // format. It is DISK_FULL if the file does not fit. After a failure the fetcher tries again.
  using Outcome = std::function<void(const v1::LoggedTable&, const NodeName& from, const Status&)>;

  // A file fits if it leaves `min_free_bytes` on the disk.
  TableFetcher(const TableContext& context, Outcome outcome, std::uint64_t min_free_bytes = 0)
      : context_(context), outcome_(std::move(outcome)), min_free_bytes_(min_free_bytes) {}

  // The request must be repeated until the file is there: it expires after a few seconds, and is
  // ignored while there are too many. The index is 0 if no entry names the table yet.
  void Want(const v1::LoggedTable& table, const NodeName& from);
  // Takes `part` and `missing`.
  void OnResponse(const NodeName& from, v1::TableMessage message);
  void OnTick();

 private:
  struct Request {
    v1::LoggedTable wanted;
    NodeName from;
    SteadyTime expires;
    SteadyTime retry_at = SteadyTime::min();
    std::unique_ptr<TableDownload> download;

    void Discard();
  };
  using Requests = std::list<Request>;

  Requests::iterator Find(std::uint64_t id);
  Status CheckFits(const v1::TableFile& table) const;
  std::uint64_t RateFrom(const NodeName& sender) const;
  void StartDownloads();
  void Finish(Requests::iterator request, const Status& status);

  const TableContext context_;
  const Outcome outcome_;
  const std::uint64_t min_free_bytes_;
  Requests requests_;
};

}  // namespace etalon::storage
