#pragma once

#include <csv.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/text/text_reader.h"
#include "ctl/files/csv_options.h"

namespace etalon::ctl {

// Enough for the largest value, with every byte a doubled quote.
inline constexpr std::size_t kMaxCsvRowBytes = std::size_t{4} << 20;
inline constexpr std::size_t kMaxCsvColumns = 16384;

struct CsvRow {
  std::uint64_t line = 0;
  std::vector<std::string> cells = {};  // Empty at the end of the input.
  bool first_cell_quoted = false;
  bool any_cell_quoted = false;
};

// Splits the input into rows. All failures are FileErrors.
class CsvRows {
 public:
  CsvRows(text::TextReader* input, char delimiter, CsvQuotes quotes, bool keep_spaces);
  CsvRows(const CsvRows&) = delete;
  CsvRows& operator=(const CsvRows&) = delete;
  ~CsvRows();

  // The next row that has any content.
  Result<CsvRow> Next();

  char delimiter() const { return delimiter_; }
  // It stays kDetect until the first quote.
  CsvQuotes quotes() const { return quotes_; }

 private:
  static void OnCell(void* bytes, std::size_t size, void* self);
  static void OnRowEnd(int terminator, void* self);

  void InitParser(csv_parser* parser) const;
  // The rest of the current line, without its end. It is valid until the input is used again.
  Result<std::string_view> PeekLine();
  Status DetectQuotes();
  Status SplitLine();
  Status ParseRow();
  Status RowTooLarge() const;

  text::TextReader& input_;
  const char delimiter_;
  const bool keep_spaces_;
  CsvQuotes quotes_;
  csv_parser parser_{};
  CsvRow row_;
  bool row_ended_ = false;
};

}  // namespace etalon::ctl
