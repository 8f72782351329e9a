#include "ctl/files/csv_rows.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/text/utf8.h"
#include "ctl/files/document.h"

namespace etalon::ctl {
namespace {

constexpr char kLiteralQuotesAdvice[] = "if quotes are ordinary characters, pass --quotes none";

int IsCsvSpace(unsigned char c) { return c == ' ' ? 1 : 0; }
int IsNeverCsvSpace(unsigned char /*c*/) { return 0; }

bool IsBlankCell(const std::string& cell) {
  return cell.find_first_not_of(" \t") == std::string::npos;
}

}  // namespace

CsvRows::CsvRows(text::TextReader* input, char delimiter, CsvQuotes quotes, bool keep_spaces)
    : input_(*input), delimiter_(delimiter), keep_spaces_(keep_spaces), quotes_(quotes) {
  if (quotes == CsvQuotes::kDetect && delimiter != '\t' && delimiter != '|') {
    quotes_ = CsvQuotes::kCsv;
  }
  InitParser(&parser_);
}

CsvRows::~CsvRows() { csv_free(&parser_); }

Result<CsvRow> CsvRows::Next() {
  while (!input_.Peek().empty()) {
    row_ = {.line = input_.line()};
    if (quotes_ == CsvQuotes::kDetect) ETALON_RETURN_IF_ERROR(DetectQuotes());
    ETALON_RETURN_IF_ERROR(quotes_ == CsvQuotes::kNone ? SplitLine() : ParseRow());
    if (std::ranges::all_of(row_.cells, IsBlankCell)) continue;
    if (!std::ranges::all_of(row_.cells, text::IsUtf8)) return input_.Error(row_.line, kNotUtf8);
    return std::exchange(row_, {});
  }
  ETALON_RETURN_IF_ERROR(input_.EndStatus());
  return CsvRow{};
}

void CsvRows::OnCell(void* bytes, std::size_t size, void* self) {
  auto& cells = static_cast<CsvRows*>(self)->row_.cells;
  cells.push_back(size == 0 ? std::string() : std::string(static_cast<char*>(bytes), size));
}

void CsvRows::OnRowEnd(int /*terminator*/, void* self) {
  static_cast<CsvRows*>(self)->row_ended_ = true;
}

void CsvRows::InitParser(csv_parser* parser) const {
  // Without strict mode, a missing quote would silently merge rows.
  csv_init(parser, CSV_STRICT | CSV_STRICT_FINI | CSV_REPALL_NL);
  csv_set_delim(parser, static_cast<unsigned char>(delimiter_));
  csv_set_blk_size(parser, text::kChunkBytes);
  csv_set_space_func(parser, keep_spaces_ ? IsNeverCsvSpace : IsCsvSpace);
}

Result<std::string_view> CsvRows::PeekLine() {
  for (std::size_t searched = 0; searched <= kMaxCsvRowBytes;) {
    const std::string_view buffered = input_.Peek(searched + 1);
    if (buffered.size() == searched) {
      ETALON_RETURN_IF_ERROR(input_.EndStatus());
      return buffered;
    }
    const std::size_t end = buffered.find_first_of("\r\n", searched);
    if (end <= kMaxCsvRowBytes) return buffered.substr(0, end);
    searched = buffered.size();
  }
  return RowTooLarge();
}

Status CsvRows::DetectQuotes() {
  ETALON_ASSIGN_OR_RETURN(const std::string_view line, PeekLine());
  if (line.find('"') == std::string_view::npos) return OkStatus();
  csv_parser probe{};
  InitParser(&probe);
  const std::size_t valid = csv_parse(&probe, line.data(), line.size(), nullptr, nullptr, nullptr);
  csv_free(&probe);
  quotes_ = valid == line.size() ? CsvQuotes::kCsv : CsvQuotes::kNone;
  return OkStatus();
}

Status CsvRows::SplitLine() {
  ETALON_ASSIGN_OR_RETURN(const std::string_view line, PeekLine());
  for (const auto part : absl::StrSplit(absl::string_view(line.data(), line.size()), delimiter_)) {
    if (row_.cells.size() == kMaxCsvColumns) return RowTooLarge();
    std::string& cell = row_.cells.emplace_back(part.data(), part.size());
    if (keep_spaces_) continue;
    cell.erase(cell.find_last_not_of(' ') + 1);
    cell.erase(0, cell.find_first_not_of(' '));
  }
  input_.Skip(line.size());
  if (!input_.Peek().empty()) input_.Skip(1);
  return OkStatus();
}

// Feeds the parser at most one line at a time, so that it stops at the end of the row.
Status CsvRows::ParseRow() {
  row_.first_cell_quoted = input_.Peek().starts_with('"');
  row_ended_ = false;
  for (std::size_t bytes = 0; !row_ended_;) {
    std::string_view piece = input_.Peek();
    if (piece.empty()) {
      ETALON_RETURN_IF_ERROR(input_.EndStatus());
      if (csv_fini(&parser_, OnCell, OnRowEnd, this) == 0) break;
      return input_.Error(
          row_.line,
          fmt::format("invalid CSV: a quoted cell has no closing quote; {}", kLiteralQuotesAdvice));
    }
    piece = piece.substr(0, std::min(piece.find_first_of("\r\n"), piece.size() - 1) + 1);
    if (csv_parse(&parser_, piece.data(), piece.size(), OnCell, OnRowEnd, this) != piece.size()) {
      return input_.Error(row_.line,
                          fmt::format("invalid CSV: misplaced quote in column {}; enclose the "
                                      "cell in quotes and double the quotes inside it or, {}",
                                      row_.cells.size() + 1, kLiteralQuotesAdvice));
    }
    if (piece.find('"') != std::string_view::npos) row_.any_cell_quoted = true;
    input_.Skip(piece.size());
    bytes += piece.size();
    if (bytes > kMaxCsvRowBytes || row_.cells.size() > kMaxCsvColumns) return RowTooLarge();
  }
  return OkStatus();
}

Status CsvRows::RowTooLarge() const {
  std::string cause = fmt::format("the row is over the limit of {} bytes or {} columns",
                                  kMaxCsvRowBytes, kMaxCsvColumns);
  if (row_.any_cell_quoted) {
    cause += fmt::format("; check for a missing closing quote or, {}", kLiteralQuotesAdvice);
  }
  return input_.Error(row_.line, std::move(cause));
}

}  // namespace etalon::ctl
