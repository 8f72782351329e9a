// Copies one table file from another replica, in bounded memory, and verifies it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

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
  TableDownload(const TableContext& context, PartPacer& pacer, v1::TableFile table, NodeName from,
                Done done);

  void OnPart(v1::TablePart part);
  // Requests the missing parts again if none has arrived for a while.
  void OnTick();
  // How many tables wait for this one. They speed it up, because a follower gets the tables
  // of all sources from one sender.
  void SetBacklog(std::ptrdiff_t tables) { backlog_ = tables; }
  // Removes what it has written. Only the destructor may follow.
  void Discard() { context_.Discard(table_.id()); }

  bool receiving() const { return written_ < table_.size(); }

 private:
  std::string PartialPath() const;
  std::uint32_t SizeAt(std::uint64_t offset) const;
  void RequestMore();
  void RequestAfterPause();
  void Request(std::uint64_t offset);
  void Submit(DiskJob job, std::function<void()> then);
  void Verify();
  void End(const Status& status);

  const TableContext context_;
  PartPacer& pacer_;
  const v1::TableFile table_;
  const NodeName from_;
  Done done_;

  // The requested parts from `written_` on, by offset. The checksum needs them in order.
  std::map<std::uint64_t, std::optional<std::string>> parts_;
  std::uint64_t requested_ = 0;
  std::uint64_t written_ = 0;  // Submitted to the disk.
  std::size_t writing_ = 0;    // Parts.
  std::uint32_t crc_ = 0;
  std::ptrdiff_t backlog_ = 0;
  SteadyTime requested_at_;
  SteadyTime retry_at_;
  Duration retry_after_;
  std::shared_ptr<bool> running_ = std::make_shared<bool>(true);
};

}  // namespace etalon::storage
