#include "ctl/files/record_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <vector>

namespace etalon::ctl {

void PrintTo(const Record& record, std::ostream* out) {
  *out << EnvelopeLine(record).substr(0, 300);
}

namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::StartsWith;
using Cases = std::vector<std::pair<std::string, std::string>>;

Result<std::vector<Record>> ReadSource(std::unique_ptr<text::ByteSource> source,
                                       const ReadOptions& options) {
  ETALON_ASSIGN_OR_RETURN(auto input, text::TextReader::Open(std::move(source), "f"));
  ETALON_ASSIGN_OR_RETURN(auto reader, RecordReader::Open(&input, options));
  for (std::vector<Record> out;;) {
    ETALON_ASSIGN_OR_RETURN(auto record, reader.Next());
    if (!record) return out;
    out.push_back(*std::move(record));
  }
}

// Small files arrive byte by byte, so that every token is split between two reads.
Result<std::vector<Record>> TryRead(const std::string& file, const ReadOptions& options) {
  return ReadSource(text::MemorySource(file, file.size() < 4096 ? 1 : text::kChunkBytes), options);
}

std::vector<Record> Records(const std::string& file, const ReadOptions& options = {}) {
  const auto records = TryRead(file, options);
  EXPECT_TRUE(records.ok()) << records.status().ToString();
  return records.ok() ? *records : std::vector<Record>();
}

void ExpectErrors(const Cases& cases, const ReadOptions& options) {
  for (const auto& [file, message] : cases) {
    const Status status = TryRead(file, options).status();
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << file;
    EXPECT_THAT(status.message(), StartsWith(message)) << file;
  }
}

ReadOptions Documents(placement::KeyType type = placement::KeyType::kString) {
  return {.key_field = "id", .shard_key_field = "c", .space = "s", .key_type = type};
}

std::string Envelope(const std::string& value) {
  return R"({"shardKey": "a", "space": "s", "key": "k", "value" : )" + value + "}";
}

TEST(RecordReader, ValuesKeepTheirSourceBytes) {
  for (const std::string value :
       {"123456789012345678901234", "1.10", "-0", "1E400", "7", "null", "true", "[ ]",
        R"({"z": 1.0, "a": {"value": "\u00e9}"}, "z": [1, "]"]})"}) {
    EXPECT_THAT(Records(Envelope(value) + Envelope(value + " ") + Envelope(value + R"(,"x":[1])")),
                testing::AllOf(testing::SizeIs(3), testing::Each(Record{"a", "s", "k", value})));
  }
  EXPECT_EQ(Records(Envelope(R"("\u00e9\n\"\ud83d\ude00\u0000")")).at(0).value,
            "é\n\"\U0001F600\0"s);
}

TEST(RecordReader, ReadsEveryLayoutOfJson) {
  const std::string a = Envelope("1");
  const std::string b = Envelope("2");
  const std::string bom(text::kUtf8Bom);
  const std::string files[] = {a + "\n" + b,
                               "\r\n" + a + "\r\n \t\r\n" + b + "\r\n\r\n",
                               a + "\r" + b,
                               bom + a + "\n" + bom + b,
                               "[" + a + "," + b + "]",
                               " [\n" + a + "\n]\n[]\n[" + b + "]"};
  for (const std::string& file : files) {
    EXPECT_THAT(Records(file), ElementsAre(Record{"a", "s", "k", "1"}, Record{"a", "s", "k", "2"}));
  }
  for (const char* file : {"", "\n\n", "[]"}) EXPECT_THAT(Records(file), IsEmpty());
}

TEST(RecordReader, ExportedRecordsComeBackUnchanged) {
  const std::vector<Record> records = {
      {"", "s", "", ""},
      {"\xff\0"s, "s", "\xC0\x80", "\xED\xA0\x80"},
      {std::numeric_limits<std::int64_t>::min(), "s", "\0\r\n"s, R"("quoted")"},
      {RoutingValue(0), "s", "k", " {\"a\": 1}\n"},
      {RoutingValue(std::numeric_limits<std::uint64_t>::max()), "s", "k", "\xEF\xBB\xBF"},
      {std::string(kMaxShardKeyBytes, '\0'), "s", std::string(kMaxRecordKeyBytes, '\1'),
       std::string(kMaxRecordValueBytes, '\2')}};
  std::string file;
  for (const Record& record : records) file += EnvelopeLine(record);
  EXPECT_EQ(Records(file), records);
}

TEST(RecordReader, JsonErrorsStartWithFileLineAndCause) {
  const std::string good = Envelope("1") + "\r\n";
  ExpectErrors(
      {{good + "{\"a\": 1\n" + good, "f:2: invalid JSON: the object is not closed"},
       {good + "{\"a\":\n", "f:2: invalid JSON: the file ends before the object"},
       {good + "{\n\"a\": NaN}", "f:3: invalid JSON: invalid literal, near: \"a\": N"},
       {good + "{\"a\": \"x\n" + good, "f:2: invalid JSON: invalid string: control character"},
       {good + "{\"a\": 1,}", "f:2: invalid JSON: unexpected '}'"},
       {good + Envelope("\"caf\xE9\""), "f:2: the text is not valid UTF-8"},
       {good + "// note", "f:2: expected a JSON object (JSON has no comments)"},
       {"```json\n", "f:1: expected a JSON object (remove the Markdown code fence)"},
       {"[" + good + ",\n]", "f:2: invalid JSON: remove the comma"},
       {"[" + good + good, "f:2: expected ',' or ']'"},
       {"[" + good, "f:1: invalid JSON: the file ends before the array"},
       {"[1]", "f:1: expected a JSON object"},
       {R"({"id": 1})", "f:1: the object has no field 'shardKey'"},
       {R"({"shardKey": 1.0})", "f:1: shardKey must be a string or an integer"},
       {R"({"shardKeyBase64": "*"})", "f:1: shardKeyBase64 must be a base64 string"},
       {R"({"routingValue": -1})", "f:1: routingValue must be a non-negative integer"},
       {R"({"shardKey": 1, "space": "s", "key": 1})", "f:1: key must be a string"}},
      {});
  ExpectErrors({{good, "f:1: shardKey must be a number"}},
               {.key_type = placement::KeyType::kInt64});
  ExpectErrors({{good, "f:1: space 's' does not exist"}}, {.spaces = std::set<std::string>{"t"}});
}

TEST(RecordReader, PlainDocumentsAreStoredWhole) {
  const std::string document = R"({"x": {"id": 9}, "c": 7,  "id": 123456789012345678901234})";
  EXPECT_THAT(Records(document, Documents()),
              ElementsAre(Record{"7", "s", "123456789012345678901234", document}));
  EXPECT_EQ(
      Records(R"({"id": "a", "c": "-7"})", Documents(placement::KeyType::kInt64)).at(0).shard_key,
      ShardKey(std::int64_t{-7}));
  ExpectErrors({{R"({"c": 1})", "f:1: the document has no top-level field 'id'"},
                {R"({"id": 1.0, "c": 1})", "f:1: field 'id' must be a string or an integer"},
                {R"({"id": 1, "c": null})", "f:1: field 'c' must be a string or an integer"},
                {R"({"id": 1, "c": "x"})", "f:1: field 'c' must be an integer"}},
               Documents(placement::KeyType::kInt64));
}

TEST(RecordReader, ReadsEveryDialectOfCsv) {
  const Record expected{"a", "s", "007", R"({"id":"007","c":"a","n":"1.10","t":"x,\n\"é\";"})"};
  const std::string cell = "\"x,\n\"\"é\"\";\"";
  for (const std::string& file :
       {"id,c,n,t\n007,a,1.10," + cell, "\nid;c;n;t;\r\n\r\n007;a;1.10;" + cell + ";\r\n;;;;\r\n",
        "id\tc\tn\tt\r007\ta\t1.10\t" + cell + "\r", "sep=|\nid|c|n|t\n007|a|1.10|" + cell,
        "id , \"c\", n, t\n  \n007 , a, 1.10, " + cell}) {
    EXPECT_THAT(Records(file, Documents()), ElementsAre(expected)) << file;
  }
  EXPECT_THAT(Records("ID;C;a,b,c,d,e\n1;2;\n", Documents()),
              ElementsAre(Record{"2", "s", "1", R"({"ID":"1","C":"2","a,b,c,d,e":""})"}));
  ReadOptions exact = Documents();
  exact.keep_spaces = true;
  EXPECT_EQ(Records("id,c\n 1 ,2", exact).at(0).key, " 1 ");
}

TEST(RecordReader, CsvErrorsStartWithFileLineAndCause) {
  ExpectErrors({{"Orders\n\nid,c\n", "f:1: the CSV header has no column 'c'"},
                {"id,c,c\n", "f:1: the CSV header has column 'c' twice"},
                {"id,c\r\n1,\"a\r\nb\"\r\n2,b,c\r\n", "f:4: the row has 3 cells"},
                {"id,c\n1\n", "f:2: the row has 1 cells"},
                {"id,c\nTotal,\n", "f:2: the key column 'c' is empty"},
                {"id,c\nid,c\n", "f:2: the row repeats the header"},
                {",id,c\n0,1,a\n", "f:2: column 1 has data, but no name"},
                {"id,c\n1,\"a\n2,b\n", "f:2: invalid CSV: a quoted cell has no closing quote"},
                {"id,c\n1,\"a\n2,\"b\"\n", "f:2: invalid CSV: misplaced quote in column 2"},
                {"id,c\n1,caf\xE9\n", "f:2: the text is not valid UTF-8"}},
               Documents());
}

// `start`, and then `piece` without end.
class EndlessSource : public text::ByteSource {
 public:
  EndlessSource(std::string start, const std::string& piece) : start_(std::move(start)) {
    while (chunk_.size() < text::kChunkBytes) chunk_ += piece;
  }
  Status Read(std::string* out) override {
    out->append(std::exchange(start_, "")).append(chunk_);
    return OkStatus();
  }

 private:
  std::string start_;
  std::string chunk_;
};

TEST(RecordReader, RejectsAnEndlessRecord) {
  for (const auto& [start, piece] :
       Cases{{"\n{\"id\": \"", "x"}, {"id,c\n1,\"", "x\n"}, {"id,c\n", ","}}) {
    EXPECT_THAT(
        ReadSource(std::make_unique<EndlessSource>(start, piece), Documents()).status().message(),
        testing::ContainsRegex("^f:2: the (object|row) is over the limit"));
  }
}

TEST(RecordReader, StreamsAnArray) {
  auto input = text::TextReader::Open(
      std::make_unique<EndlessSource>("[", Envelope('"' + std::string(1000, 'x') + '"') + ","),
      "f");
  auto reader = RecordReader::Open(&*input, {});
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(reader->Next().ok());
  EXPECT_LT(input->Peek().size(), 3 * text::kChunkBytes);
}

TEST(TruncatedScan, IsNoticedOnlyInEnvelopes) {
  const auto line = [](const std::string& file, const ReadOptions& options = {}) {
    auto input = text::TextReader::Open(text::MemorySource(file, 1), "f").value();
    auto reader = RecordReader::Open(&input, options).value();
    EXPECT_TRUE(reader.Next().value());
    return reader.truncated_line();
  };
  EXPECT_EQ(line(Envelope(R"(1, "truncated": true)")), 1U);
  EXPECT_FALSE(line(Envelope(R"({"truncated": true}, "truncated": false)")));
  EXPECT_FALSE(line(R"({"id": 1, "c": "a", "truncated": true})", Documents()));
}

}  // namespace
}  // namespace etalon::ctl
