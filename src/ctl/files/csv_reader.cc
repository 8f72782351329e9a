#include "ctl/files/csv_reader.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/text/utf8.h"
#include "ctl/files/csv_rows.h"
#include "ctl/files/record.h"

namespace etalon::ctl {
namespace {

constexpr char kIndexAdvice[] = "pass --index-column NAME to store it, or --drop-index";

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

// How many of `fields` the header has with this delimiter, and how many columns.
using DelimiterScore = std::pair<std::ptrdiff_t, std::size_t>;

DelimiterScore ScoreDelimiter(std::string_view start, char delimiter, CsvQuotes quotes,
                              const std::set<std::string>& fields) {
  auto sample = text::TextReader::Open(text::MemorySource(start), "", text::kUtf8);
  if (!sample.ok()) return {};
  const auto header = CsvRows(&*sample, delimiter, quotes, /*keep_spaces=*/false).Next();
  // Without R's quotes, words between spaces are more likely a title than a header.
  if (!header.ok() || (delimiter == ' ' && !header->first_cell_quoted)) return {};
  const auto found = std::ranges::count_if(fields, [&](const std::string& field) {
    return FindColumn(header->cells, field).has_value();
  });
  return {found, header->cells.size()};
}

// Consumes the line "sep=;" with which a file tells Excel its delimiter. Without that line or an
// option, the delimiter with the best score wins.
char DetectDelimiter(text::TextReader* input, std::set<std::string> fields,
                     const CsvOptions& options) {
  const std::string_view start = input->Peek(text::kChunkBytes);
  if (start.starts_with("sep=") && start.find_first_of("\r\n") == 5) {
    const char declared = start[4];
    input->Skip(5);
    return options.delimiter.value_or(declared);
  }
  if (options.delimiter) return *options.delimiter;
  if (options.index_column) fields.erase(*options.index_column);
  char best = ',';
  DelimiterScore best_score;
  // Column names can contain pipes and spaces, so those are tried only if the others fail.
  for (const std::string_view candidates : {",;\t", "| "}) {
    for (const char delimiter : candidates) {
      const DelimiterScore score = ScoreDelimiter(start, delimiter, options.quotes, fields);
      if (score <= best_score) continue;
      best = delimiter;
      best_score = score;
    }
    if (!fields.empty() && best_score.first == std::ssize(fields)) break;
  }
  return best;
}

class CsvReader : public DocumentReader {
 public:
  CsvReader(text::TextReader* input, const CsvFields& fields, const CsvOptions& options,
            bool keep_spaces)
      : input_(*input),
        fields_(fields),
        index_column_(options.index_column),
        rows_(input, DetectDelimiter(input, fields.all, options), options.quotes, keep_spaces),
        detects_quotes_(rows_.quotes() == CsvQuotes::kDetect) {}

  Status ReadHeader() {
    ETALON_ASSIGN_OR_RETURN(header_, rows_.Next());
    if (header_.cells.empty()) return OkStatus();
    unnamed_last_column_ = header_.cells.back().empty();
    while (header_.cells.back().empty()) header_.cells.pop_back();
    return NameColumns(index_column_);
  }

  Result<std::optional<Document>> Next() override {
    ETALON_ASSIGN_OR_RETURN(CsvRow row, rows_.Next());
    if (row.cells.empty()) return std::optional<Document>();
    if (std::exchange(first_row_, false)) ETALON_RETURN_IF_ERROR(DetectRowNames(row));
    if (detects_quotes_) CheckQuotes(row);
    while (row.cells.size() > names_.size() && row.cells.back().empty()) row.cells.pop_back();
    if (row.cells == header_.cells) {
      return input_.Error(row.line, "the row repeats the header; import each file separately");
    }
    if (row.cells.size() != names_.size()) return WrongCellCount(row);
    ETALON_ASSIGN_OR_RETURN(Document document, ToDocument(row));
    return std::optional<Document>(std::move(document));
  }

  std::vector<std::string> Warnings() const override {
    std::vector<std::string> all;
    all.reserve(warnings_.size());
    for (const auto& [cause, line] : warnings_) all.push_back(input_.Error(line, cause).message());
    return all;
  }

 private:
  // `index` is as CsvOptions::index_column.
  Status NameColumns(const std::optional<std::string>& index) {
    names_ = header_.cells;
    if (index) {
      if (names_.front().empty()) names_.erase(names_.begin());
      names_.insert(names_.begin(), *index);
    }
    for (const std::string& field : fields_.all) {
      const auto column = FindColumn(names_, field);
      if (!column) return MissingColumn(field);
      columns_[field] = *column;
    }
    members_.clear();
    std::set<std::string_view> seen;
    for (const std::string& name : names_) {
      if (!name.empty() && !seen.insert(name).second) {
        return input_.Error(header_.line, fmt::format("the CSV header has column '{}' twice",
                                                      text::Printable(name)));
      }
      members_.push_back(JsonString(name) + ":");
    }
    return OkStatus();
  }

  // R's write.table has no header cell for its row names. A stray delimiter also makes a row too
  // long, so only R's defaults are recognized: quoted names, and rows that count from "1".
  Status DetectRowNames(const CsvRow& first) {
    if (!MayHaveRowName(first) || first.cells.front() != "1") return OkStatus();
    if (!first.cells.back().empty()) {
      return header_.first_cell_quoted && first.first_cell_quoted ? NameColumns("") : OkStatus();
    }
    Warn(first, fmt::format("the empty cell after the last column is ignored; if instead each row "
                            "starts with an index, {}",
                            kIndexAdvice));
    return OkStatus();
  }

  bool MayHaveRowName(const CsvRow& row) const {
    return !index_column_ && !unnamed_last_column_ && !names_.front().empty() &&
           row.cells.size() == names_.size() + 1;
  }

  // Warns about a row that suggests the other meaning of quotes than the detected one.
  void CheckQuotes(const CsvRow& row) {
    const auto enclosed = [](const std::string& cell) {
      return cell.size() > 1 && cell.starts_with('"') && cell.ends_with('"');
    };
    const auto holds_rows = [this](const std::string& cell) {
      return cell.find_first_of("\r\n") != std::string::npos &&
             absl::StrContains(cell, rows_.delimiter());
    };
    // Spreadsheets quote a cell with a comma whatever the delimiter is.
    const auto needs_quotes = [](const std::string& cell) {
      return cell.find_first_of("\"\r\n\t|,") != std::string::npos;
    };
    if (rows_.quotes() == CsvQuotes::kNone && std::ranges::any_of(row.cells, enclosed)) {
      Warn(row,
           "the quotes around a cell are kept, because other quotes of the file are not valid "
           "CSV; pass --quotes none to confirm that");
    }
    if (!row.any_cell_quoted) return;
    if (std::ranges::any_of(row.cells, holds_rows)) {
      Warn(row,
           "a quoted cell spans lines that look like rows, and they become one record; pass "
           "--quotes none if they are rows, or --quotes csv if they are one cell");
    } else if (!header_.any_cell_quoted && std::ranges::none_of(row.cells, needs_quotes)) {
      Warn(row,
           "the quotes around a cell are removed; pass --quotes none if they are data, or "
           "--quotes csv if they are not");
    }
  }

  Result<Document> ToDocument(const CsvRow& row) {
    Document document{row.line, "{", {}};
    for (const auto& [field, column] : columns_) {
      if (row.cells[column].empty() && fields_.keys.contains(field)) {
        return input_.Error(row.line, fmt::format("the key column '{}' is empty", field));
      }
      document.fields[field] = {true, row.cells[column]};
    }
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const bool after_named = document.source.size() > 1;
      if (!names_[i].empty()) {
        if (after_named) document.source += ',';
        document.source.append(members_[i]).append(JsonString(row.cells[i]));
      } else if (!row.cells[i].empty() && after_named) {
        return input_.Error(row.line,
                            fmt::format("column {} has data, but no name in the header", i + 1));
      } else if (!row.cells[i].empty() && !index_column_) {
        Warn(row, fmt::format("the unnamed index column is dropped; {}", kIndexAdvice));
      }
    }
    document.source += '}';
    return document;
  }

  Status MissingColumn(const std::string& field) const {
    const char* advice = "";
    if (header_.cells.size() == 1) advice = "; --delimiter selects another delimiter";
    if (names_.front().empty()) advice = "; --index-column names the first column";
    return input_.Error(
        header_.line,
        fmt::format("the CSV header has no column '{}'; the first row must name the columns, "
                    "and it has: {}{}",
                    field, text::Printable(fmt::to_string(fmt::join(header_.cells, " | ")), 200),
                    advice));
  }

  Status WrongCellCount(const CsvRow& row) const {
    std::string cause = fmt::format(
        "the row has {} cells, but the header has {} columns{}; quote cells "
        "that contain the delimiter, and remove rows that are not data",
        row.cells.size(), header_.cells.size(),
        names_.size() > header_.cells.size() ? " after the index" : "");
    if (unnamed_last_column_) cause += ". If the last column has data, name it in the header";
    if (MayHaveRowName(row))
      cause += fmt::format(". If each row starts with an index, {}", kIndexAdvice);
    if (detects_quotes_ && row.any_cell_quoted) {
      cause += ". If quotes are ordinary characters, pass --quotes none";
    }
    return input_.Error(row.line, std::move(cause));
  }

  // `cause` must not depend on the data, so that the warnings stay bounded.
  void Warn(const CsvRow& row, std::string cause) {
    warnings_.try_emplace(std::move(cause), row.line);
  }

  text::TextReader& input_;
  const CsvFields fields_;
  const std::optional<std::string> index_column_;
  CsvRows rows_;
  const bool detects_quotes_;
  CsvRow header_;
  bool unnamed_last_column_ = false;
  bool first_row_ = true;
  std::vector<std::string> names_;    // One for each cell of a row, including an index.
  std::vector<std::string> members_;  // "name": for each column
  std::map<std::string, std::size_t> columns_;
  std::map<std::string, std::uint64_t> warnings_;  // The first line of each cause.
};

}  // namespace

Result<std::unique_ptr<DocumentReader>> OpenCsv(text::TextReader* input, const CsvFields& fields,
                                                const CsvOptions& options, bool keep_spaces) {
  auto reader = std::make_unique<CsvReader>(input, fields, options, keep_spaces);
  ETALON_RETURN_IF_ERROR(reader->ReadHeader());
  return std::unique_ptr<DocumentReader>(std::move(reader));
}

}  // namespace etalon::ctl
