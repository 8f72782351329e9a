// The complete table files of a replica. They count as part of its log: it serves them to the other
// members, and removes each when no entry needs it any more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

#include "env/task_scope.h"
#include "storage/node/tables/table_context.h"

namespace etalon::storage {

class TableFiles {
 public:
  // A file that nobody has asked to keep stays for this many calls of Collect.
  static constexpr int kIdleTicks = 200;

  struct Retention {
    LogIndex last;             // Of the log.
    LogIndex checkpoint;       // A restart applies the entries after it.
    LogIndex needed_after;     // Other members may need the entries after it.
    std::uint64_t budget = 0;  // For the files that only other members need.
  };

  explicit TableFiles(const TableContext& context) : context_(context) {}

  // Finds the files from before a restart, which any entry up to `last` may name.
  Status Open(LogIndex last);
  // Makes a table that this replica has built durable, and adds it.
  void Write(transfer::OutgoingTable table, Disk::Done done);
  // The file has become durable.
  void Add(const v1::TableFile& table) { files_[table.id()].size = table.size(); }
  // Returns whether it has the file. `index` is that of an entry that may name it, if there is one.
  bool Keep(std::uint64_t id, LogIndex index = LogIndex());
  // Called at every tick.
  void Collect(const Retention& retention);
  void MarkRarelyRead(std::uint64_t id);
  // Called after Collect. Drops the files that have just become idle from the page cache, if they
  // are rarely read or `all` is set.
  void EvictIdle(bool all);
  bool empty() const { return files_.empty(); }

  void Serve(const NodeName& to, std::uint64_t id, const v1::TableRange& range);
  // Reads the whole file, and calls `damaged` if it is missing or wrong. Does nothing while another
  // file is being verified.
  void Verify(const v1::TableFile& table, std::function<void()> damaged);

 private:
  struct File {
    std::uint64_t size = 0;
    LogIndex named_up_to;  // No later entry names it.
    // These are ticks and not a time, because an entry that Raft has accepted reaches the log in a
    // later task, however long the process stands still before it.
    int idle_ticks = 0;
    bool rarely_read = false;
  };

  const TableContext context_;
  std::map<std::uint64_t, File> files_;
  std::size_t reads_ = 0;
  bool verifying_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::storage
