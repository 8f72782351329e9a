// Copies one table file from another replica, in bounded memory, and verifies it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "env/task_scope.h"
#include "storage/node/base/downloader.h"
#include "storage/node/tables/part_pacer.h"
#include "storage/node/tables/table_context.h"

namespace etalon::storage {

class TableDownload {
 public:
  // It is called once, from a task of its own, and may destroy the download. Ok: the file is
  // durable under its final name. ABORTED: the sender's file is damaged. Otherwise the local disk
  // has failed.
  using Done = std::function<void(const Status&)>;

  // `pacer` must outlive the download.
  TableDownload(const TableContext& context, PartPacer& pacer, const v1::TableFile& table,
                NodeName from, const Done& done);

  void OnPart(v1::TablePart part);
  // Requests the missing parts again if none has arrived for a while.
  void OnTick() { downloader_.OnTick(); }
  // How many tables wait for this one. They speed it up, because a follower gets the tables
  // of all sources from one sender.
  void SetBacklog(std::ptrdiff_t tables) { backlog_ = tables; }
  // Removes what it has written. Only the destructor may follow.
  void Discard() { context_.Discard(id_); }

  bool receiving() const { return downloader_.receiving(); }

 private:
  void RequestMore();
  void RequestAfterPause();
  void Request(std::uint64_t offset, std::uint32_t size);

  const TableContext context_;
  PartPacer& pacer_;
  const std::uint64_t id_;
  const bool yields_;
  const NodeName from_;

  std::ptrdiff_t backlog_ = 0;
  SteadyTime requested_at_;
  Downloader downloader_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
