// The current list of a database's tables, kept in memory for threads that must not wait.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>

#include "engine/store/compaction/table_list.h"

namespace etalon::store {

// Thread-safe. It follows compactions by itself; any other change of the tables needs a Refresh.
class TableCatalog final : public rocksdb::EventListener {
 public:
  // Makes a database that is opened with `options` write summaries and report to a new catalog.
  static std::shared_ptr<TableCatalog> Install(rocksdb::Options& options);
  // The part of Install that gives new tables their summaries.
  static void InstallSummaries(rocksdb::Options& options);

  void Refresh(rocksdb::DB& db);

  std::shared_ptr<const TableList> tables() const;
  std::uint64_t table_bytes() const { return table_bytes_; }
  // The estimated bytes of deleted ranges that are still in the tables.
  std::uint64_t garbage_bytes() const { return garbage_bytes_; }
  std::uint64_t level0_files() const { return level0_files_; }
  // RocksDB's estimate of the bytes that compactions must rewrite to restore the levels' sizes.
  std::uint64_t debt_bytes() const { return debt_bytes_; }

  // Waits until tables() differs from `seen` or the timeout ends. False once Close was called.
  bool AwaitChange(const std::shared_ptr<const TableList>& seen, std::chrono::milliseconds timeout);
  void Close();
  bool closed() const;

  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;

 private:
  std::mutex refresh_mutex_;  // Keeps an older list from replacing a newer one.
  std::atomic<std::uint64_t> table_bytes_ = 0;
  std::atomic<std::uint64_t> garbage_bytes_ = 0;
  std::atomic<std::uint64_t> level0_files_ = 0;
  std::atomic<std::uint64_t> debt_bytes_ = 0;

  mutable std::mutex mutex_;  // Guards everything below.
  std::condition_variable changed_;
  std::shared_ptr<const TableList> tables_ = std::make_shared<TableList>();
  bool closed_ = false;
};

}  // namespace etalon::store
