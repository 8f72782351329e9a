// Tables for people, JSON for programs.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/status.h"

namespace etalon::ctl {

enum class Format { kTable, kJson };

// A text for people, and a value for programs: of its own type and not rounded.
struct Cell {
  Cell(const char* t) : Cell(std::string(t)) {}          // NOLINT: implicit
  Cell(std::string t) : text(t), value(std::move(t)) {}  // NOLINT: implicit
  template <class Number, class = std::enable_if_t<std::is_integral_v<Number>>>
  Cell(Number n) : text(std::to_string(n)), value(n) {}  // NOLINT: implicit
  Cell(std::string t, nlohmann::json v) : text(std::move(t)), value(std::move(v)) {}

  std::string text;
  nlohmann::json value;
};
Cell Unknown();  // "?", null
Cell None();     // "-", null
Cell YesNo(bool yes);
Cell Bytes(std::uint64_t bytes);
Cell Rounded(double number);
// Of a ratio, which may be infinite: "inf" for programs too, since JSON has no number for it.
Cell Percent(double ratio);

struct Column {
  Column(const char* head);  // NOLINT: implicit; the key is the head in small letters
  Column(const char* h, const char* k) : head(h), key(k) {}

  std::string head;
  std::string key;  // in JSON
};

class Table {
 public:
  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}
  void Row(std::vector<Cell> row) { rows_.push_back(std::move(row)); }
  // Columns as wide as their widest cell, two spaces between.
  std::string Text() const;
  // An array of objects.
  nlohmann::json Json() const;
  void Print(Format format) const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<Cell>> rows_;
};

// Text that is JSON whatever bytes are in `value`: those that are not UTF-8 are replaced.
std::string JsonText(const nlohmann::json& value);
void PrintJson(const nlohmann::json& value);
// What a command did: a line for people, an object for programs.
void PrintResult(Format format, const std::string& line, const nlohmann::json& result);

std::string Count(std::uint64_t count, const std::string& noun);  // "1 record", "2 records"
std::string HumanBytes(std::uint64_t bytes);
std::string HumanMillis(std::uint64_t millis);

// What a shell sees: 0 done, 1 failed, 2 wrong use, 3 not found, 4 nobody answers or leads now, 5
// refused by the state.
int ExitCode(const Status& status);
// A salvage has written its result, but that may lack records.
inline constexpr int kExitIncompleteSalvage = 6;
// The change feed cannot continue after a token, so its reader must copy the records again.
inline constexpr int kExitFeedGap = 7;

}  // namespace etalon::ctl
