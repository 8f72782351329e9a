// An ordered map for tables that grow with the size of a backup.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon::backup {

// It keeps 1 MiB in memory, and the rest in a temporary SQLite database, which is in $TMPDIR or
// else in /var/tmp. That file has no name, so it disappears even if the process is killed. A
// failure is RESOURCE_EXHAUSTED or FAILED_PRECONDITION, so that it is never taken for a missing or
// damaged object. Every later call then fails too. Threads: any.
class TempTable {
 public:
  using Visitor = std::function<Status(const std::string& key, const std::string& value)>;

  TempTable();
  TempTable(TempTable&&) noexcept;
  TempTable& operator=(TempTable&&) noexcept;
  ~TempTable();

  Status Put(std::string_view key, std::string_view value);
  // Erases the keys from `begin` up to, but not including, `end`.
  Status EraseRange(std::string_view begin, std::string_view end);
  Result<std::optional<std::string>> Get(std::string_view key) const;
  // In the order of the keys' bytes, until `visit` fails. It may use the table.
  Status ForEach(const Visitor& visit) const;

  // Keys made of these are in numeric order.
  static std::string KeyOf(std::uint64_t number);

 private:
  class Database;
  std::unique_ptr<Database> database_;
};

}  // namespace etalon::backup
