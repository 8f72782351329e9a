#include "ctl/files/json_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

#include "common/text/utf8.h"

namespace etalon::ctl {
namespace {

constexpr char kJsonSpace[] = " \t\r\n";

// The parser rejects numbers that overflow its floating-point type, although only their text is
// used here. With long double, that takes more than 4,900 digits.
using WideJson = nlohmann::basic_json<std::map, std::vector, std::string, bool, std::int64_t,
                                      std::uint64_t, long double>;

// The bytes that the parser has taken. They stay in the reader's buffer until the object ends.
class ParsedText {
 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = char;
    using difference_type = std::ptrdiff_t;
    using pointer = const char*;
    using reference = char;

    explicit Iterator(ParsedText* text) : text_(text) {}
    char operator*() const { return text_->buffered_[text_->size_]; }
    Iterator& operator++() {
      ++text_->size_;
      return *this;
    }
    // Only ever compared with the end.
    bool operator==(const Iterator&) const { return !text_->HasMore(); }

   private:
    ParsedText* text_;
  };

  explicit ParsedText(text::TextReader* input) : input_(*input) {}

  std::string_view view() const { return buffered_.substr(0, size_); }
  bool exhausted() const { return exhausted_; }

 private:
  bool HasMore() {
    if (size_ < buffered_.size()) return true;
    buffered_ = input_.Peek(size_ + 1).substr(0, kMaxJsonObjectBytes);
    exhausted_ = size_ == buffered_.size();
    return !exhausted_;
  }

  text::TextReader& input_;
  std::string_view buffered_;
  std::size_t size_ = 0;
  bool exhausted_ = false;
};

// Collects top-level fields. The parser reports each token as soon as it has read it, so the size
// of the parsed text is the token's end. Only after a number has it read one byte more.
class FieldCollector final : public nlohmann::json_sax<WideJson> {
 public:
  FieldCollector(const ParsedText& text, const std::set<std::string>& wanted, Document* document)
      : text_(text), wanted_(wanted), document_(*document) {}

  bool null() override { return EndValue(0); }
  bool boolean(bool) override { return EndValue(0); }
  bool number_integer(std::int64_t) override { return EndValue(1); }
  bool number_unsigned(std::uint64_t) override { return EndValue(1); }
  bool number_float(long double, const std::string&) override { return EndValue(1); }
  bool binary(binary_t&) override { return false; }
  bool string(std::string& value) override {
    if (depth_ == 1 && field_ != nullptr) *field_ = {true, std::move(value)};
    return true;
  }
  bool key(std::string& name) override {
    if (depth_ != 1) return true;
    field_ = wanted_.contains(name) ? &document_.fields[name] : nullptr;
    key_end_ = text_.view().size();
    return true;
  }
  bool start_object(std::size_t) override { return Open(); }
  bool start_array(std::size_t) override { return Open(); }
  bool end_object() override { return Close(); }
  bool end_array() override { return Close(); }
  bool parse_error(std::size_t, const std::string&, const WideJson::exception& error) override {
    error_ = error.what();
    return false;
  }

  // The parser's explanation, without its own position and its unbounded copy of the input.
  std::string Cause() const {
    std::string_view cause = error_;
    cause = cause.substr(0, std::min(cause.find("; last read"), cause.find(" parsing '")));
    const std::size_t dash = cause.find(" - ");
    return std::string(cause.substr(dash != cause.npos ? dash + 3 : cause.find(' ') + 1));
  }

 private:
  bool Open() {
    ++depth_;
    return true;
  }
  bool Close() {
    --depth_;
    return EndValue(0);
  }
  bool EndValue(std::size_t lookahead) {
    if (depth_ != 1 || field_ == nullptr) return true;
    const std::string_view text = text_.view();
    const std::size_t begin = text.find_first_not_of(": \t\r\n", key_end_);
    *field_ = {false, std::string(text.substr(begin, text.size() - lookahead - begin))};
    return true;
  }

  const ParsedText& text_;
  const std::set<std::string>& wanted_;
  Document& document_;
  std::size_t depth_ = 0;
  std::size_t key_end_ = 0;
  Field* field_ = nullptr;
  std::string error_;
};

bool IsContinuationByte(char c) { return (c & 0xC0) == 0x80; }

// The error for an object at the reader's position, of which the parser took `taken` bytes.
Status SyntaxError(text::TextReader* input, std::size_t taken, const std::string& cause) {
  constexpr std::size_t kContext = 20;
  const std::uint64_t first_line = input->line();
  const std::string_view text = input->Peek(0);
  std::size_t end = taken;
  while (end < text.size() && IsContinuationByte(text[end])) ++end;
  const bool utf8 = text::IsUtf8(text.substr(0, end));
  const std::size_t line_start = text.substr(0, taken - 1).find_last_of("\r\n") + 1;
  if (text[taken - 1] == '{' && line_start == taken - 1)
    return input->Error(first_line, "invalid JSON: the object is not closed before the next one");
  std::size_t begin = std::max(line_start, taken - std::min(taken, kContext));
  while (begin > line_start && IsContinuationByte(text[begin])) --begin;
  const std::string near = text::Printable(
      text.substr(begin, text.find_first_of("\r\n", taken - 1) - begin), taken - begin + kContext);
  input->Skip(taken - 1);
  return input->Error(input->line(),
                      utf8 ? fmt::format("invalid JSON: {}, near: {}", cause, near) : kNotUtf8);
}

// Consumes white space, and the byte order marks inside concatenated files.
void SkipBlank(text::TextReader* input) {
  for (std::string_view text = input->Peek(); !text.empty(); text = input->Peek()) {
    std::size_t blank = std::min(text.find_first_not_of(kJsonSpace), text.size());
    if (blank == 0 && text[0] == text::kUtf8Bom[0] &&
        input->Peek(text::kUtf8Bom.size()).starts_with(text::kUtf8Bom)) {
      blank = text::kUtf8Bom.size();
    }
    if (blank == 0) return;
    input->Skip(blank);
  }
}

}  // namespace

Result<std::optional<Document>> JsonReader::Next() {
  ETALON_ASSIGN_OR_RETURN(const bool found, SeekObject());
  if (!found) return std::optional<Document>();
  ETALON_ASSIGN_OR_RETURN(Document document, ParseObject());
  return std::optional<Document>(std::move(document));
}

Result<bool> JsonReader::SeekObject() {
  for (;; input_.Skip(1)) {
    const std::uint64_t previous_line = input_.line();
    SkipBlank(&input_);
    const bool in_array = state_ == State::kArrayStart || state_ == State::kAfterElement ||
                          state_ == State::kAfterComma;
    if (input_.Peek().empty()) {
      ETALON_RETURN_IF_ERROR(input_.EndStatus());
      if (!in_array) return false;
      return input_.Error(previous_line, "invalid JSON: the file ends before the array's ']'");
    }
    const char next = input_.Peek()[0];
    if (next == '[' && (state_ == State::kStart || state_ == State::kAfterArray)) {
      state_ = State::kArrayStart;
    } else if (next == ']' && state_ == State::kAfterComma) {
      return input_.Error(previous_line, "invalid JSON: remove the comma after the last element");
    } else if (next == ']' && in_array) {
      state_ = State::kAfterArray;
    } else if (state_ == State::kAfterElement) {
      if (next != ',') return Unexpected("',' or ']' after an array element");
      state_ = State::kAfterComma;
    } else if (next == '{') {
      state_ = in_array ? State::kAfterElement : State::kSequence;
      return true;
    } else {
      return Unexpected("a JSON object");
    }
  }
}

Status JsonReader::Unexpected(const char* expected) {
  const std::string_view text = input_.Peek();
  const char* advice = "";
  if (text.starts_with("```")) advice = " (remove the Markdown code fence)";
  if (text.starts_with("/") || text.starts_with("#")) advice = " (JSON has no comments)";
  if (text.starts_with(",") && state_ == State::kSequence)
    advice = " (JSON Lines has no comma between objects)";
  return input_.Error(input_.line(),
                      fmt::format("expected {}{}, found: {}", expected, advice,
                                  text::Printable(text.substr(0, text.find_first_of("\r\n")))));
}

Result<Document> JsonReader::ParseObject() {
  Document document;
  document.line = input_.line();
  ParsedText parsed(&input_);
  FieldCollector collector(parsed, fields_, &document);
  const ParsedText::Iterator position(&parsed);
  if (WideJson::sax_parse(position, position, &collector, WideJson::input_format_t::json,
                          /*strict=*/false)) {
    document.source = parsed.view();
    input_.Skip(document.source.size());
    return document;
  }
  if (!parsed.exhausted()) return SyntaxError(&input_, parsed.view().size(), collector.Cause());
  if (parsed.view().size() == kMaxJsonObjectBytes) {
    return input_.Error(document.line, fmt::format("the object is over the limit of {} bytes",
                                                   kMaxJsonObjectBytes));
  }
  ETALON_RETURN_IF_ERROR(input_.EndStatus());
  return input_.Error(document.line, "invalid JSON: the file ends before the object is closed");
}

}  // namespace etalon::ctl
