// The options of the commands on records. Only main.cc includes it, because CLI11 is slow to
// compile.
#pragma once

#include <CLI/CLI.hpp>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "ctl/backup/command_line.h"
#include "ctl/files/csv_options.h"
#include "ctl/files/expiry.h"
#include "ctl/record_options.h"
#include "ctl/store_client.h"

namespace etalon::ctl {

inline std::uint64_t ValidMillis(const Result<std::uint64_t>& parsed) {
  if (!parsed.ok()) throw CLI::ValidationError(parsed.status().message());
  return *parsed;
}

inline CLI::Option* AddTtlOption(CLI::App* sub, const char* about,
                                 std::optional<api::v1::Expiry>* expiry) {
  const auto parse = [expiry](const std::string& ttl) {
    if (ttl == "never") {
      expiry->emplace().set_never(true);
    } else if (ttl == "keep") {
      expiry->emplace().set_keep(true);
    } else {
      expiry->emplace().set_ttl_millis(ValidMillis(ParseTtl(ttl)));
    }
  };
  return sub->add_option("--ttl")
      ->description(about)
      ->type_name("DURATION|never|keep")
      ->each(parse);
}

inline void AddExpiryOptions(CLI::App* sub, WriteOptions* options) {
  CLI::Option* ttl = AddTtlOption(
      sub, "Expire after this time, such as 90s, 30m or 7d (default: that of the space)",
      &options->expiry);
  sub->add_option("--expires-at")
      ->description("Expire at this time, such as 2030-01-31T12:00:00Z")
      ->type_name("TIME")
      ->each([options](const std::string& at) {
        options->expiry = ExpiryAt(ValidMillis(ParseExpiry(at)));
      })
      ->excludes(ttl);
}

inline void AddWriteOptions(CLI::App* sub, WriteOptions* options) {
  AddExpiryOptions(sub, options);
  if (sub->get_name() != "insert")
    sub->add_flag("--previous", options->previous, "Print the previous value");
}

// CLI11's own conversion would read 010 as octal, and limit a number that is out of range.
inline void AddIncrementOption(CLI::App* sub, std::int64_t* by) {
  sub->add_option("--by")
      ->description("What to add; may be negative (default: 1)")
      ->type_name("INTEGER")
      ->each([by](const std::string& text) {
        const char* const end = text.data() + text.size();
        const auto [parsed, error] = std::from_chars(
            text.data() + (text.starts_with('+') && !text.starts_with("+-") ? 1 : 0), end, *by);
        if (error != std::errc() || parsed != end)
          throw CLI::ValidationError("must be a decimal 64-bit integer");
      });
}

inline void AddRangeOptions(CLI::App* sub, api::v1::KeyRange* range) {
  sub->add_option("--prefix", *range->mutable_prefix(), "Only the keys that begin with this");
  sub->add_option("--start", *range->mutable_start(), "Only the keys from this one on");
  sub->add_option("--end", *range->mutable_end(), "Only the keys before this one");
}

inline void CheckRangeOrder(const api::v1::KeyRange& range) {
  if (!range.end().empty() && range.start() > range.end()) {
    throw CLI::ValidationError("--start is after --end; keys are compared byte by byte");
  }
}

inline void AddScanOptions(CLI::App* sub, ScanOptions* options) {
  sub->add_option("--limit", options->limit, "Maximum number of records (default: 100)");
  AddRangeOptions(sub, &options->range);
  sub->add_flag("--reverse", options->reverse, "List from the last key to the first");
  sub->add_flag("--keys-only", options->keys_only, "Leave out the values");
  sub->add_option_function<std::string>(
      "--page-token", [options](const std::string& token) { options->page_token = token; },
      "Continue a scan with the same range and direction; '' is its first page");
  sub->parse_complete_callback([options] { CheckRangeOrder(options->range); });
}

inline void AddKeylessOption(CLI::App* sub, bool* keyless) {
  sub->add_flag("--keyless", *keyless,
                "Also delete keyless records with the hash of the sharding key");
}

// After "--start=" or "--start" without a value, CLI11 takes the next option for the value.
inline CLI::Validator NotAnOptionOf(const CLI::App* sub) {
  const auto check = [sub](const std::string& value) -> std::string {
    if (!value.starts_with('-')) return "";
    const std::string name = value.substr(0, value.starts_with("--") ? value.find('=') : 2);
    for (const CLI::App* app = sub; app != nullptr; app = app->get_parent()) {
      if (app->get_option_no_throw(name) != nullptr) return "has no value before " + name;
    }
    return "";
  };
  return {check, ""};
}

inline void AddDeleteRangeOptions(CLI::App* sub, DeleteRangeOptions* options) {
  AddRangeOptions(sub, &options->range);
  CLI::Option* all = sub->add_flag("--all")
                         ->description("All keys of the sharding key in this space")
                         ->disable_flag_override();
  // An unset variable in a script must not widen the range.
  for (const char* bound : {"--prefix", "--start", "--end"}) {
    sub->get_option(bound)->check(NotEmpty())->check(NotAnOptionOf(sub))->excludes(all);
  }
  AddKeylessOption(sub, &options->keyless);
  sub->parse_complete_callback([options, all] {
    if (all->empty() && options->range.ByteSizeLong() == 0) {
      throw CLI::RequiredError("--prefix, --start, --end or --all");
    }
    CheckRangeOrder(options->range);
  });
}

inline char ValidDelimiter(const std::string& name) {
  if (name == "tab" || name == "\\t") return '\t';
  if (name.size() != 1 || name.find_first_of("\"\r\n") != std::string::npos) {
    throw CLI::ValidationError(
        "must be tab, or one ASCII character other than a quote or a line end");
  }
  return name.front();
}

inline void AddCsvOptions(CLI::App* sub, CsvOptions* csv) {
  sub->add_option("--delimiter")
      ->description("Delimiter of CSV cells (default: detected)")
      ->type_name("CHARACTER|tab")
      ->each([csv](const std::string& name) { csv->delimiter = ValidDelimiter(name); });
  sub->add_option_function<std::string>(
         "--quotes",
         [csv](const std::string& name) {
           csv->quotes = name == "csv" ? CsvQuotes::kCsv : CsvQuotes::kNone;
         },
         "Whether quotes enclose cells or are ordinary characters (default: detected)")
      ->check(CLI::IsMember({"csv", "none"}));
  CLI::Option* named = sub->add_option_function<std::string>(
      "--index-column", [csv](const std::string& name) { csv->index_column = name; },
      "Rows start with an unnamed index, as from pandas or R; store it under this name");
  named->check(NotEmpty());
  sub->add_flag_callback(
         "--drop-index", [csv] { csv->index_column = ""; }, "The same, but leave the index out")
      ->excludes(named);
}

}  // namespace etalon::ctl
