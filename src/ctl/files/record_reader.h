// Reads the records of an import file, in constant memory.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "common/text/text_reader.h"
#include "ctl/files/csv_options.h"
#include "ctl/files/document.h"
#include "ctl/files/record.h"
#include "placement/hash.h"

namespace etalon::ctl {

enum class FileFormat : std::uint8_t { kDetect, kJson, kCsv };

struct ReadOptions {
  // If key_field is empty, the file holds envelopes (see EnvelopeLine). Otherwise it holds plain
  // documents, each of which is stored whole in `space` under the value of that field.
  // Fields are named as FindField takes them.
  std::string key_field = {};
  std::string shard_key_field = {};
  std::string space = {};
  std::string expiry_field = {};  // Of plain documents. Empty means none.

  bool drop_expiry = false;  // Ignores the expiry of envelopes.
  bool require_ttl = false;  // Rejects every record of a space without a TTL.

  FileFormat format = FileFormat::kDetect;
  bool keep_spaces = false;  // see OpenCsv
  CsvOptions csv = {};

  // What is known of the collection. Records that it would reject are errors.
  std::optional<placement::KeyType> key_type = {};
  std::optional<std::set<std::string>> spaces = {};
  std::set<std::string> ttl_spaces = {};  // Those of `spaces` whose records can expire.
};

// INVALID_ARGUMENT, with the declared names, unless `space` is one of `spaces`.
Status CheckSpace(const std::set<std::string>& spaces, const std::string& space);

// All failures are FileErrors and end the reading.
class RecordReader {
 public:
  // `input` must outlive the reader.
  static Result<RecordReader> Open(text::TextReader* input, ReadOptions options);

  // Returns nullopt at the end of the file.
  Result<std::optional<Record>> Next();
  // Where the last record starts.
  std::uint64_t line() const { return line_; }
  // Of the first envelope so far that `scan` has marked as truncated.
  std::optional<std::uint64_t> truncated_line() const { return truncated_line_; }
  // As in DocumentReader.
  std::vector<std::string> Warnings() const { return documents_->Warnings(); }

 private:
  RecordReader(std::string name, ReadOptions options, std::unique_ptr<DocumentReader> documents)
      : name_(std::move(name)), options_(std::move(options)), documents_(std::move(documents)) {}

  std::string name_;
  ReadOptions options_;
  std::unique_ptr<DocumentReader> documents_;
  std::uint64_t line_ = 0;
  std::optional<std::uint64_t> truncated_line_;
};

}  // namespace etalon::ctl
