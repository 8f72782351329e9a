#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>

#include "common/status.h"
#include "common/text/text_reader.h"
#include "ctl/files/document.h"

namespace etalon::ctl {

// Enough for the largest value, with every byte a doubled quote.
inline constexpr std::size_t kMaxCsvRowBytes = std::size_t{4} << 20;
inline constexpr std::size_t kMaxCsvColumns = 16384;

// Reads the header of a CSV file and returns a reader of its rows. Each row becomes a JSON object
// of strings, in column order; no cell is interpreted as a number or a date.
//
// `fields` are the columns that must exist and must not be empty. Their names may differ in letter
// case. The delimiter (comma, semicolon or tab) is the one with which the header has them. Spaces
// around unquoted cells are dropped unless `keep_spaces` is set. Empty rows are skipped.
Result<std::unique_ptr<DocumentReader>> OpenCsv(text::TextReader* input,
                                                const std::set<std::string>& fields,
                                                bool keep_spaces);

}  // namespace etalon::ctl
