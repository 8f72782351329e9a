// Copies one table file from another replica, in bounded memory, and verifies it.
#pragma once

#include <cstdint>
#include <functional>

#include "env/task_scope.h"
#include "storage/node/base/downloader.h"
#include "storage/node/tables/table_context.h"

namespace etalon::storage {

class TableDownload {
 public:
  // It is called once, from a task of its own, and may destroy the download. Ok: the file is
  // durable under its final name. ABORTED: the sender's file is damaged. Otherwise the local disk
  // has failed.
  using Done = std::function<void(const Status&)>;

  // `rate` is as in SetRate.
  TableDownload(const TableContext& context, const v1::TableFile& table, std::uint64_t rate,
                NodeName from, const Done& done);

  void OnPart(v1::TablePart part);
  // Requests the missing parts again if none has arrived for a while.
  void OnTick() { downloader_.OnTick(); }
  // Spreads the remaining parts as for a move of this rate. 0 means unlimited.
  void SetRate(std::uint64_t rate) { rate_ = rate; }
  // Removes what it has written. Only the destructor may follow.
  void Discard() { context_.Discard(table_.id()); }

  bool receiving() const { return downloader_.receiving(); }

 private:
  void RequestMore();
  void Request(std::uint64_t offset, std::uint32_t size);

  const TableContext context_;
  const v1::TableFile table_;
  const NodeName from_;

  std::uint64_t rate_;
  SteadyTime due_ = context_.budget.NextStep({}, 0, rate_);  // Of the next request.
  Downloader downloader_;
  TaskScope timer_;
};

}  // namespace etalon::storage
