#pragma once

#include <memory>
#include <set>
#include <string>

#include "common/status.h"
#include "common/text/text_reader.h"
#include "ctl/files/csv_options.h"
#include "ctl/files/document.h"

namespace etalon::ctl {

// The columns that must exist. Their names may differ in letter case.
struct CsvFields {
  std::set<std::string> all;
  std::set<std::string> keys;  // Those whose cells must not be empty.
};

// Reads the header of a CSV file and returns a reader of its rows. Each row becomes a JSON object
// of strings, in column order; no cell is interpreted as a number or a date.
//
// The delimiter is the one with which the header has `fields`. Spaces around unquoted cells are
// dropped unless `keep_spaces` is set. Empty rows are skipped.
Result<std::unique_ptr<DocumentReader>> OpenCsv(text::TextReader* input, const CsvFields& fields,
                                                const CsvOptions& options, bool keep_spaces);

}  // namespace etalon::ctl
