#include "ctl/files/record_reader.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <charconv>
#include <string_view>

#include "common/text/utf8.h"
#include "ctl/files/csv_reader.h"
#include "ctl/files/expiry.h"
#include "ctl/files/field_path.h"
#include "ctl/files/json_reader.h"

namespace etalon::ctl {
namespace {

using placement::KeyType;

template <class Integer>
std::optional<Integer> ParseWhole(const std::string& text) {
  Integer value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

bool IsStringOrInteger(const Field& field) {
  return field.is_string || field.text.find_first_not_of("-0123456789") == std::string::npos;
}

Status WrongType(const std::string& name, const char* expected, const Field& field) {
  return InvalidArgument(fmt::format("{} must be {}, but it is {}{}", name, expected,
                                     field.is_string ? "the string " : "",
                                     text::Printable(field.text)));
}

Result<ShardKey> Int64Key(const std::string& name, const Field& field) {
  if (const auto number = ParseWhole<std::int64_t>(field.text)) return ShardKey(*number);
  return WrongType(name, "an integer in the range of Int64", field);
}

// The bytes of envelope field `name`. NAMEBase64 takes precedence, because `-o json` prints both.
Result<std::string> TakeBytes(Document* envelope, const std::string& name, bool any_type) {
  if (const auto it = envelope->fields.find(name + "Base64"); it != envelope->fields.end()) {
    std::string bytes;
    if (it->second.is_string && absl::Base64Unescape(it->second.text, &bytes)) return bytes;
    return WrongType(it->first, "a base64 string", it->second);
  }
  const auto it = envelope->fields.find(name);
  if (it == envelope->fields.end()) {
    return InvalidArgument(fmt::format(
        R"(the object has no field '{}': expected {{"shardKey": ..., "space": "...", "key": "...", )"
        R"("value": ...}}; to import plain documents, pass --space and --key-field)",
        name));
  }
  if (!any_type && !it->second.is_string) return WrongType(name, "a string", it->second);
  return std::move(it->second.text);
}

Result<ShardKey> EnvelopeShardKey(Document* envelope, std::optional<KeyType> type) {
  const auto& fields = envelope->fields;
  const auto key = fields.find("shardKey");
  const bool binary = fields.contains("shardKeyBase64");
  const bool absent = key == fields.end() || key->second.IsNull();
  if (const auto it = fields.find("routingValue"); it != fields.end() && absent && !binary) {
    const auto value = ParseWhole<std::uint64_t>(it->second.text);
    if (!value) return WrongType(it->first, "a non-negative integer", it->second);
    return ShardKey(RoutingValue(*value));
  }
  if (binary || key == fields.end() || key->second.is_string) {
    ETALON_ASSIGN_OR_RETURN(std::string bytes, TakeBytes(envelope, "shardKey", false));
    if (type != KeyType::kInt64) return ShardKey(std::move(bytes));
    return WrongType("shardKey", "a number, because shardBy.type is Int64", {true, bytes});
  }
  if (!IsStringOrInteger(key->second))
    return WrongType(key->first, "a string or an integer", key->second);
  ETALON_ASSIGN_OR_RETURN(ShardKey number, Int64Key(key->first, key->second));
  if (type != KeyType::kString) return number;
  return WrongType(key->first, "a string, because shardBy.type is String", key->second);
}

Result<Record> FromEnvelope(Document* envelope, const ReadOptions& options) {
  Record record;
  ETALON_ASSIGN_OR_RETURN(record.shard_key, EnvelopeShardKey(envelope, options.key_type));
  ETALON_ASSIGN_OR_RETURN(record.space, TakeBytes(envelope, "space", false));
  ETALON_ASSIGN_OR_RETURN(record.key, TakeBytes(envelope, "key", false));
  ETALON_ASSIGN_OR_RETURN(record.value, TakeBytes(envelope, "value", true));
  const auto expiry = envelope->fields.find(kExpiryMember);
  if (options.drop_expiry || expiry == envelope->fields.end() || expiry->second.IsNull())
    return record;
  record.expires_at_millis = ParseWhole<std::uint64_t>(expiry->second.text);
  if (!record.expires_at_millis || *record.expires_at_millis > kLatestExpiry) {
    return WrongType(kExpiryMember,
                     "milliseconds since 1970, or 0 for never (--drop-expiry ignores it)",
                     expiry->second);
  }
  return record;
}

Result<Field> RequiredField(const Document& document, const std::string& path, const char* role) {
  if (auto field = FindField(document, path)) return *std::move(field);
  const bool dotted = path.find('.') != std::string::npos;
  return InvalidArgument(
      fmt::format("the document has no {}field '{}' {}", dotted ? "" : "top-level ", path, role));
}

// Other numbers are rejected, because 12, 12.0 and 1.2e1 would silently be three keys.
Result<Field> KeyField(const Document& document, const std::string& path, const char* role) {
  ETALON_ASSIGN_OR_RETURN(Field field, RequiredField(document, path, role));
  if (IsStringOrInteger(field)) return field;
  Status wrong = WrongType("field '" + path + "'", "a string or an integer", field);
  if (!field.IsObject()) return wrong;
  return InvalidArgument(
      fmt::format("{}; the path '{}.NAME' selects a field inside it", wrong.message(), path));
}

Result<std::optional<std::uint64_t>> ExpiryField(const Document& document,
                                                 const std::string& path) {
  ETALON_ASSIGN_OR_RETURN(const Field field, RequiredField(document, path, "for the expiry"));
  if (field.IsNull() || field.text.empty()) return std::optional<std::uint64_t>();
  const Result<std::uint64_t> millis = ParseExpiry(field.text);
  if (!millis.ok()) return InvalidArgument("field '" + path + "' " + millis.status().message());
  return std::optional(*millis);
}

Result<Record> FromDocument(Document* document, const ReadOptions& options) {
  ETALON_ASSIGN_OR_RETURN(Field key, KeyField(*document, options.key_field, "for the record key"));
  ETALON_ASSIGN_OR_RETURN(const Field shard_key,
                          KeyField(*document, options.shard_key_field,
                                   "for the sharding key; --shard-key-field selects another one"));
  Record record{shard_key.text, options.space, std::move(key.text), std::move(document->source)};
  if (options.key_type == KeyType::kInt64) {
    ETALON_ASSIGN_OR_RETURN(record.shard_key,
                            Int64Key("field '" + options.shard_key_field + "'", shard_key));
  }
  if (!options.expiry_field.empty()) {
    ETALON_ASSIGN_OR_RETURN(record.expires_at_millis, ExpiryField(*document, options.expiry_field));
  }
  return record;
}

// A record that never expires fits into a space without a TTL, but such a space rejects any expiry.
Status AdaptToSpaceWithoutTtl(Record* record, const ReadOptions& options) {
  const char* advice = nullptr;
  if (record->expires_at_millis.value_or(kNeverExpires) != kNeverExpires) {
    advice = "pass --drop-expiry to import the record without its expiry";
  }
  if (!options.expiry_field.empty()) advice = "remove --expiry-field";
  if (options.require_ttl) advice = "remove --ttl";
  if (advice != nullptr) {
    return InvalidArgument(fmt::format("space '{}' has no TTL, so its records cannot expire; {}",
                                       text::Printable(record->space), advice));
  }
  record->expires_at_millis.reset();
  return OkStatus();
}

Status CheckSize(const char* what, const std::string& bytes, std::size_t limit) {
  if (bytes.size() <= limit) return OkStatus();
  return InvalidArgument(
      fmt::format("the {} of {} bytes is over the limit of {}", what, bytes.size(), limit),
      Reason::kTooLarge);
}

Result<Record> CheckedRecord(Document* document, const ReadOptions& options) {
  ETALON_ASSIGN_OR_RETURN(Record record, options.key_field.empty()
                                             ? FromEnvelope(document, options)
                                             : FromDocument(document, options));
  if (const auto* bytes = std::get_if<std::string>(&record.shard_key))
    ETALON_RETURN_IF_ERROR(CheckSize("sharding key", *bytes, kMaxShardKeyBytes));
  ETALON_RETURN_IF_ERROR(CheckSize("key", record.key, kMaxRecordKeyBytes));
  ETALON_RETURN_IF_ERROR(CheckSize("value", record.value, kMaxRecordValueBytes));
  if (!options.spaces) return record;
  ETALON_RETURN_IF_ERROR(CheckSpace(*options.spaces, record.space));
  if (!options.ttl_spaces.contains(record.space)) {
    ETALON_RETURN_IF_ERROR(AdaptToSpaceWithoutTtl(&record, options));
  }
  return record;
}

// The content decides where it can, because extensions are often wrong or absent.
FileFormat DetectFormat(text::TextReader* input, const ReadOptions& options) {
  std::string name = absl::AsciiStrToLower(input->name());
  if (name.ends_with(".gz")) name.resize(name.size() - 3);
  const bool named_csv = name.ends_with(".csv") || name.ends_with(".tsv");
  // Leading tabs and spaces may belong to the first cells of a CSV header, so they stay.
  std::size_t first = 0;
  while (first < text::kChunkBytes && input->Peek(first + 1).size() > first &&
         absl::ascii_isspace(static_cast<unsigned char>(input->Peek()[first]))) {
    ++first;
  }
  const std::string_view start = input->Peek().substr(first);
  if (start.empty() || start.starts_with('{')) return FileFormat::kJson;
  if (named_csv) return FileFormat::kCsv;
  const bool named_json =
      name.ends_with(".json") || name.ends_with(".jsonl") || name.ends_with(".ndjson");
  return start.starts_with('[') || named_json || options.key_field.empty() ? FileFormat::kJson
                                                                           : FileFormat::kCsv;
}

Result<std::unique_ptr<DocumentReader>> OpenDocuments(text::TextReader* input,
                                                      const ReadOptions& options) {
  const bool envelopes = options.key_field.empty();
  const std::set<std::string> keys = {options.key_field, options.shard_key_field};
  std::set<std::string> paths = keys;
  if (!options.expiry_field.empty()) paths.insert(options.expiry_field);
  if (options.format == FileFormat::kCsv) {
    if (envelopes) return input->Error(1, "a CSV file needs --space and --key-field");
    return OpenCsv(input, {.all = paths, .keys = keys}, options.csv, options.keep_spaces);
  }
  if (options.csv != CsvOptions() && !input->Peek().empty()) {
    return input->Error(1,
                        "the file is read as JSON, but --delimiter, --quotes, --index-column and "
                        "--drop-index are for CSV; remove them, or pass --format csv");
  }
  std::set<std::string> fields;
  if (envelopes) {
    fields = {"shardKey",  "shardKeyBase64", "routingValue", "space",     "spaceBase64", "key",
              "keyBase64", "value",          "valueBase64",  "truncated", kExpiryMember};
  } else {
    for (const std::string& path : paths) fields.merge(PathPrefixes(path));
  }
  return std::unique_ptr<DocumentReader>(std::make_unique<JsonReader>(input, std::move(fields)));
}

}  // namespace

Status CheckSpace(const std::set<std::string>& spaces, const std::string& space) {
  if (spaces.contains(space)) return OkStatus();
  return InvalidArgument(
      fmt::format("space '{}' does not exist; spec.spaces declares: {}", text::Printable(space),
                  text::Printable(fmt::to_string(fmt::join(spaces, ", ")), 200)),
      Reason::kUnknownSpace);
}

Result<RecordReader> RecordReader::Open(text::TextReader* input, ReadOptions options) {
  if (options.format == FileFormat::kDetect) options.format = DetectFormat(input, options);
  ETALON_ASSIGN_OR_RETURN(auto documents, OpenDocuments(input, options));
  return RecordReader(input->name(), std::move(options), std::move(documents));
}

Result<std::optional<Record>> RecordReader::Next() {
  ETALON_ASSIGN_OR_RETURN(std::optional<Document> document, documents_->Next());
  if (!document) return std::optional<Record>();
  line_ = document->line;
  if (options_.key_field.empty() && !truncated_line_) {
    const auto mark = document->fields.find("truncated");
    if (mark != document->fields.end() && mark->second.text == "true") truncated_line_ = line_;
  }
  auto record = CheckedRecord(&*document, options_);
  if (!record.ok()) return text::FileError(name_, line_, record.status());
  return std::optional<Record>(*std::move(record));
}

}  // namespace etalon::ctl
