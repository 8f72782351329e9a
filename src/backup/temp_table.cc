#include "backup/temp_table.h"

#include <sqlite3.h>

#include <cstddef>
#include <initializer_list>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "common/ids.h"

namespace etalon::backup {

class TempTable::Database {
 public:
  using Row = std::vector<std::string>;

  Database() {
    // With an empty name, SQLite creates the file only once its cache is full. Nothing is ever
    // committed, because that would write the cache out.
    constexpr char kSetUp[] =
        "PRAGMA temp_store = FILE; PRAGMA cache_size = -1024; PRAGMA journal_mode = OFF; BEGIN;"
        "CREATE TABLE entries (key BLOB PRIMARY KEY, value BLOB)";
    int code = sqlite3_open("", &connection_);
    if (code == SQLITE_OK) code = sqlite3_exec(connection_, kSetUp, nullptr, nullptr, nullptr);
    if (code != SQLITE_OK) Fail(code);
  }
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;
  ~Database() {
    for (const auto& [sql, statement] : statements_) sqlite3_finalize(statement);
    sqlite3_close(connection_);
  }

  // Returns the first row of the result, which is empty if there is none. `sql` must be a literal.
  Result<Row> Run(std::string_view sql, std::initializer_list<std::string_view> arguments) {
    const std::scoped_lock lock(mutex_);
    ETALON_RETURN_IF_ERROR(failure_);
    sqlite3_stmt*& statement = statements_[sql];
    int code = SQLITE_OK;
    if (statement == nullptr) {
      code = sqlite3_prepare_v2(connection_, sql.data(), static_cast<int>(sql.size()), &statement,
                                nullptr);
    }
    int position = 0;
    for (const std::string_view bytes : arguments) {
      if (code != SQLITE_OK) break;
      // A null pointer would bind NULL instead of an empty blob.
      code = sqlite3_bind_blob64(statement, ++position, bytes.empty() ? "" : bytes.data(),
                                 bytes.size(), SQLITE_STATIC);
    }
    if (code == SQLITE_OK) code = sqlite3_step(statement);
    Row row;
    for (int i = 0; code == SQLITE_ROW && i < sqlite3_column_count(statement); ++i) {
      const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement, i));
      row.emplace_back(bytes, bytes + sqlite3_column_bytes(statement, i));
    }
    sqlite3_reset(statement);
    if (code == SQLITE_ROW || code == SQLITE_DONE) return row;
    Fail(code);
    return failure_;
  }

 private:
  // Without a journal, the content is undefined after a failure.
  void Fail(int code) {
    failure_ = Status(
        code == SQLITE_FULL ? Code::kResourceExhausted : Code::kFailedPrecondition, Reason::kNone,
        std::string("cannot use a temporary file: ") + sqlite3_errstr(code) + "; check TMPDIR");
  }

  std::mutex mutex_;
  sqlite3* connection_ = nullptr;
  std::map<std::string_view, sqlite3_stmt*> statements_;
  Status failure_;
};

TempTable::TempTable() : database_(std::make_unique<Database>()) {}
TempTable::TempTable(TempTable&&) noexcept = default;
TempTable& TempTable::operator=(TempTable&&) noexcept = default;
TempTable::~TempTable() = default;

Status TempTable::Put(std::string_view key, std::string_view value) {
  return database_->Run("REPLACE INTO entries VALUES (?, ?)", {key, value}).status();
}

Status TempTable::EraseRange(std::string_view begin, std::string_view end) {
  return database_->Run("DELETE FROM entries WHERE key >= ? AND key < ?", {begin, end}).status();
}

Result<std::optional<std::string>> TempTable::Get(std::string_view key) const {
  ETALON_ASSIGN_OR_RETURN(Database::Row row,
                          database_->Run("SELECT value FROM entries WHERE key = ?", {key}));
  return row.empty() ? std::nullopt : std::optional(std::move(row[0]));
}

Status TempTable::ForEach(const Visitor& visit) const {
  for (std::string from;;) {
    ETALON_ASSIGN_OR_RETURN(
        const Database::Row row,
        database_->Run("SELECT key, value FROM entries WHERE key >= ? ORDER BY key LIMIT 1",
                       {from}));
    if (row.empty()) return OkStatus();
    ETALON_RETURN_IF_ERROR(visit(row[0], row[1]));
    from = row[0] + '\0';
  }
}

std::string TempTable::KeyOf(std::uint64_t number) { return ToHex(number); }

}  // namespace etalon::backup
