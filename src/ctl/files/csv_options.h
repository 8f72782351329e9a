#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace etalon::ctl {

enum class CsvQuotes : std::uint8_t {
  // Files with tabs or pipes are often written without quoting. Their first line with a quote
  // selects kNone if it is not valid CSV. Everything else is kCsv.
  kDetect,
  kCsv,   // As in RFC 4180.
  kNone,  // A quote is an ordinary character.
};

// What the user says about a CSV file. By default, all of it is detected.
struct CsvOptions {
  std::optional<char> delimiter = {};
  CsvQuotes quotes = CsvQuotes::kDetect;
  // Set if each row starts with an index that the header does not name, as pandas and R write it.
  // The index is stored under this name, or dropped if the name is empty.
  std::optional<std::string> index_column = {};

  bool operator==(const CsvOptions&) const = default;
};

}  // namespace etalon::ctl
