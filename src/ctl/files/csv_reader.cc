#include "ctl/files/csv_reader.h"

#include <absl/strings/match.h>
#include <csv.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/text/utf8.h"
#include "ctl/files/record.h"

namespace etalon::ctl {
namespace {

struct CsvRow {
  std::uint64_t line = 0;
  std::vector<std::string> cells;  // empty at the end of the input
};

// Splits the input into rows with libcsv.
class CsvRows {
 public:
  CsvRows(text::TextReader* input, char delimiter, bool keep_spaces) : input_(*input) {
    // Without strict mode, a missing quote would silently merge rows.
    csv_init(&parser_, CSV_STRICT | CSV_STRICT_FINI | CSV_REPALL_NL);
    csv_set_delim(&parser_, static_cast<unsigned char>(delimiter));
    csv_set_blk_size(&parser_, text::kChunkBytes);
    csv_set_space_func(&parser_, keep_spaces ? IsNeverSpace : IsSpace);
  }
  CsvRows(const CsvRows&) = delete;
  CsvRows& operator=(const CsvRows&) = delete;
  ~CsvRows() { csv_free(&parser_); }

  // The next row that has any content.
  Result<CsvRow> Next() {
    while (!input_.Peek().empty()) {
      ETALON_RETURN_IF_ERROR(ParseRow());
      const auto blank = [](const std::string& cell) {
        return cell.find_first_not_of(" \t") == cell.npos;
      };
      if (std::all_of(row_.cells.begin(), row_.cells.end(), blank)) continue;
      if (!std::all_of(row_.cells.begin(), row_.cells.end(), text::IsUtf8))
        return input_.Error(row_.line, kNotUtf8);
      return std::exchange(row_, {});
    }
    ETALON_RETURN_IF_ERROR(input_.EndStatus());
    return CsvRow{};
  }

 private:
  static int IsSpace(unsigned char c) { return c == ' ' ? 1 : 0; }
  static int IsNeverSpace(unsigned char) { return 0; }
  static void OnCell(void* bytes, std::size_t size, void* self) {
    auto& cells = static_cast<CsvRows*>(self)->row_.cells;
    cells.push_back(size == 0 ? std::string() : std::string(static_cast<char*>(bytes), size));
  }
  static void OnRowEnd(int, void* self) { static_cast<CsvRows*>(self)->row_ended_ = true; }

  // Feeds the parser at most one line at a time, so that it stops at the end of the row.
  Status ParseRow() {
    row_ = {input_.line(), {}};
    row_ended_ = false;
    for (std::size_t bytes = 0; !row_ended_;) {
      std::string_view piece = input_.Peek();
      if (piece.empty()) {
        ETALON_RETURN_IF_ERROR(input_.EndStatus());
        if (csv_fini(&parser_, OnCell, OnRowEnd, this) == 0) break;
        return input_.Error(row_.line, "invalid CSV: a quoted cell has no closing quote");
      }
      piece = piece.substr(0, std::min(piece.find_first_of("\r\n"), piece.size() - 1) + 1);
      if (csv_parse(&parser_, piece.data(), piece.size(), OnCell, OnRowEnd, this) != piece.size()) {
        return input_.Error(row_.line,
                            fmt::format("invalid CSV: misplaced quote in column {}; enclose the "
                                        "cell in quotes and double the quotes inside it",
                                        row_.cells.size() + 1));
      }
      input_.Skip(piece.size());
      bytes += piece.size();
      if (bytes > kMaxCsvRowBytes || row_.cells.size() > kMaxCsvColumns) {
        return input_.Error(row_.line,
                            fmt::format("the row is over the limit of {} bytes or {} columns; "
                                        "check for a missing closing quote",
                                        kMaxCsvRowBytes, kMaxCsvColumns));
      }
    }
    return OkStatus();
  }

  text::TextReader& input_;
  csv_parser parser_{};
  CsvRow row_;
  bool row_ended_ = false;
};

// An exact match, or else the only match in another letter case.
std::optional<std::size_t> FindColumn(const std::vector<std::string>& header,
                                      const std::string& name) {
  std::vector<std::size_t> similar;
  for (std::size_t i = 0; i < header.size(); ++i) {
    if (header[i] == name) return i;
    if (absl::EqualsIgnoreCase(header[i], name)) similar.push_back(i);
  }
  return similar.size() == 1 ? std::optional(similar[0]) : std::nullopt;
}

// Consumes the line "sep=;" with which a file tells Excel its delimiter. Without that line, tries
// each delimiter on the header: the one that finds most of `fields` wins, then the most columns.
char DetectDelimiter(text::TextReader* input, const std::set<std::string>& fields) {
  const std::string_view start = input->Peek(text::kChunkBytes);
  if (start.starts_with("sep=") && start.find_first_of("\r\n") == 5) {
    const char declared = start[4];
    input->Skip(5);
    return declared;
  }
  char best = ',';
  std::pair<std::ptrdiff_t, std::size_t> best_score;
  for (const char delimiter : {',', ';', '\t'}) {
    auto sample = text::TextReader::Open(text::MemorySource(start), "", text::kUtf8);
    if (!sample.ok()) break;
    const auto header = CsvRows(&*sample, delimiter, /*keep_spaces=*/false).Next();
    if (!header.ok()) continue;
    const auto found = std::count_if(fields.begin(), fields.end(), [&](const std::string& field) {
      return FindColumn(header->cells, field).has_value();
    });
    if (const std::pair score(found, header->cells.size()); score > best_score) {
      best = delimiter;
      best_score = score;
    }
  }
  return best;
}

class CsvReader : public DocumentReader {
 public:
  CsvReader(text::TextReader* input, char delimiter, bool keep_spaces)
      : input_(*input), rows_(input, delimiter, keep_spaces) {}

  Status ReadHeader(const std::set<std::string>& fields) {
    ETALON_ASSIGN_OR_RETURN(CsvRow header, rows_.Next());
    header_ = std::move(header.cells);
    if (header_.empty()) return OkStatus();
    for (const std::string& field : fields) {
      const auto column = FindColumn(header_, field);
      if (!column) {
        return input_.Error(
            header.line,
            fmt::format("the CSV header has no column '{}'; the first row must name the columns, "
                        "and it has: {}",
                        field, text::Printable(fmt::to_string(fmt::join(header_, " | ")), 200)));
      }
      columns_[field] = *column;
    }
    std::set<std::string_view> names;
    for (const std::string& name : header_) {
      if (!name.empty() && !names.insert(name).second) {
        return input_.Error(header.line, fmt::format("the CSV header has column '{}' twice",
                                                     text::Printable(name)));
      }
      members_.push_back(JsonString(name) + ":");
    }
    while (header_.size() > 1 && header_.back().empty()) header_.pop_back();
    return OkStatus();
  }

  Result<std::optional<Document>> Next() override {
    ETALON_ASSIGN_OR_RETURN(CsvRow row, rows_.Next());
    if (row.cells.empty()) return std::optional<Document>();
    while (row.cells.size() > header_.size() && row.cells.back().empty()) row.cells.pop_back();
    if (row.cells == header_)
      return input_.Error(row.line, "the row repeats the header; import each file separately");
    if (row.cells.size() != header_.size()) {
      return input_.Error(
          row.line, fmt::format("the row has {} cells, but the header has {} columns; quote cells "
                                "that contain the delimiter, and remove rows that are not data",
                                row.cells.size(), header_.size()));
    }
    Document document{row.line, "{", {}};
    for (const auto& [field, column] : columns_) {
      if (row.cells[column].empty())
        return input_.Error(row.line, fmt::format("the key column '{}' is empty", field));
      document.fields[field] = {true, row.cells[column]};
    }
    for (std::size_t i = 0; i < header_.size(); ++i) {
      if (!header_[i].empty()) {
        if (document.source.size() > 1) document.source += ',';
        document.source.append(members_[i]).append(JsonString(row.cells[i]));
      } else if (!row.cells[i].empty()) {
        return input_.Error(row.line,
                            fmt::format("column {} has data, but no name in the header", i + 1));
      }
    }
    document.source += '}';
    return std::optional<Document>(std::move(document));
  }

 private:
  text::TextReader& input_;
  CsvRows rows_;
  std::vector<std::string> header_;
  std::vector<std::string> members_;  // "name": for each column
  std::map<std::string, std::size_t> columns_;
};

}  // namespace

Result<std::unique_ptr<DocumentReader>> OpenCsv(text::TextReader* input,
                                                const std::set<std::string>& fields,
                                                bool keep_spaces) {
  auto reader = std::make_unique<CsvReader>(input, DetectDelimiter(input, fields), keep_spaces);
  ETALON_RETURN_IF_ERROR(reader->ReadHeader(fields));
  return std::unique_ptr<DocumentReader>(std::move(reader));
}

}  // namespace etalon::ctl
