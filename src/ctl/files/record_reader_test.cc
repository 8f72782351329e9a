#include "ctl/files/record_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <vector>

#include "ctl/files/expiry.h"

namespace etalon::ctl {

void PrintTo(const Record& record, std::ostream* out) {
  *out << EnvelopeLine(record).substr(0, 300);
}

namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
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
      {"a", "s", "k", "v", kNeverExpires},
      {"a", "s", "k", "v", kLatestExpiry},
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
                {"id,,c\n0,1,a\n", "f:2: column 2 has data, but no name"},
                {"id,c\n1,\"a\n2,b\n", "f:2: invalid CSV: a quoted cell has no closing quote"},
                {"id,c\n1,\"a\n2,\"b\"\n", "f:2: invalid CSV: misplaced quote in column 2"},
                {"id,c\n1,caf\xE9\n", "f:2: the text is not valid UTF-8"}},
               Documents());
}

ReadOptions Csv(CsvOptions csv) {
  ReadOptions options = Documents();
  options.csv = std::move(csv);
  return options;
}

std::string ErrorText(const std::string& file, const ReadOptions& options = Documents()) {
  return TryRead(file, options).status().message();
}

std::vector<std::string> WarningsOf(const std::string& file,
                                    const ReadOptions& options = Documents()) {
  auto input = text::TextReader::Open(text::MemorySource(file, 1), "f").value();
  auto reader = RecordReader::Open(&input, options).value();
  while (reader.Next().value()) {
  }
  return reader.Warnings();
}

// The record of the cells 7, a and `cell` under the header id, c and t.
Record RowWith(const std::string& cell) {
  return {"a", "s", "7", R"({"id":"7","c":"a","t":)" + JsonString(cell) + "}"};
}

TEST(Dumps, ExtendedJsonKeysAreTheirInnerValues) {
  for (const auto& [id, key] : Cases{{R"({"$oid": "5f00"})", "5f00"},
                                     {R"({ "$numberInt" : "7" })", "7"},
                                     {R"({"$date": 12})", "12"},
                                     {R"({"$date": {"$numberLong": "12"}})", "12"},
                                     {R"("{\"$oid\":\"1\"}")", R"({"$oid":"1"})"}}) {
    const std::string document = R"({"c": {"$numberLong": "-9007199254740993"}, "id": )" + id + "}";
    EXPECT_THAT(Records(document, Documents(placement::KeyType::kInt64)),
                ElementsAre(Record{std::int64_t{-9007199254740993}, "s", key, document}));
  }
  for (const std::string id : {"{}", R"({"$oid": "1", "n": 2})", R"({"$numberDouble": "1.0"})",
                               R"({"$oid": null})", R"({"$date": 1E400})"}) {
    EXPECT_THAT(ErrorText(R"({"c": 1, "id": )" + id + "}"), HasSubstr("the path 'id.NAME'")) << id;
  }
}

TEST(Dumps, DottedPathsReachNestedFieldsUnlessAFieldHasThatName) {
  ReadOptions options = Documents();
  options.key_field = "a.b.id";
  for (const auto& [members, key] : Cases{
           {R"("a": {"id": 1, "b": {"id": 123456789012345678901234}})", "123456789012345678901234"},
           {R"("a": {"b": {"id": 1}}, "a.b.id": 2)", "2"},
           {R"("a": {}, "a.b": {"id": {"$oid": "3"}})", "3"}}) {
    EXPECT_EQ(Records(R"({"c": 1, )" + members + "}", options).at(0).key, key);
  }
  EXPECT_EQ(Records("a.b.id,c\n4,a", options).at(0).key, "4");
  for (const std::string a : {"null", R"([{"b": {"id": 1}}])", R"("{\"b.id\": 1}")"}) {
    EXPECT_THAT(ErrorText(R"({"c": 1, "a": )" + a + "}", options), HasSubstr("no field 'a.b.id'"));
  }
}

TEST(Dumps, AnUnnamedIndexIsDroppedOrNamed) {
  for (const char* file : {",id,c,t\n1,7,a,x\n", "\tid\tc\tt\n1\t7\ta\tx\n",
                           "\"\";\"id\";\"c\";\"t\"\n\"1\";7;\"a\";\"x\"\n",
                           "\"id\"\t\"c\"\t\"t\"\r\n\"1\"\t7\t\"a\"\t\"x\"\r\n",
                           "\"id\" \"c\" \"t\"\n\"1\" 7 \"a\" \"x\"\n"}) {
    SCOPED_TRACE(file);
    EXPECT_THAT(Records(file, Documents()), ElementsAre(RowWith("x")));
    EXPECT_THAT(WarningsOf(file), ElementsAre(StartsWith("f:2: the unnamed index column")));
    EXPECT_THAT(WarningsOf(file, Csv({.index_column = ""})), IsEmpty());
    ReadOptions named = Csv({.index_column = "n"});
    named.key_field = "n";
    EXPECT_THAT(Records(file, named),
                ElementsAre(Record{"a", "s", "1", R"({"n":"1","id":"7","c":"a","t":"x"})"}));
  }
}

TEST(Dumps, AShortHeaderThatIsAmbiguousNeedsAnOption) {
  const ReadOptions drop = Csv({.index_column = ""});
  EXPECT_THAT(ErrorText("id,c,t\n1,7,a,x\n"), HasSubstr("--drop-index"));
  EXPECT_THAT(Records("id,c,t\n1,7,a,\n2,7,a,x\n", drop), ElementsAre(RowWith(""), RowWith("x")));
  EXPECT_THAT(ErrorText("id,c,t\n7,a,x\n", drop), HasSubstr("3 columns after the index"));
  EXPECT_THAT(ErrorText("\"id\",\"c\",\"\"\n\"1\",a,x\n"), HasSubstr("name it in the header"));
  for (const char* trailing : {"\"id\",\"c\",\"t\"\n\"1\",7,a,\n", "id,c,t\n1,7,a,\n"}) {
    EXPECT_EQ(Records(trailing, Documents()).at(0).key, "1");
    EXPECT_THAT(WarningsOf(trailing), ElementsAre(HasSubstr("--drop-index")));
  }
}

TEST(Dumps, QuotesThatCannotBeCsvAreData) {
  for (const std::string cell : {"27\" monitor", R"({"a": 1})", "\"Best\" monitor"}) {
    for (const std::string& file : {"id\tc\tt\r\n7\t a \t" + cell + "\r\n\r\n7\ta\t\"x\n7\ta\t",
                                    "id|c|t\n7|a|" + cell + "\n7|a|\"x\n7|a| \n"}) {
      EXPECT_THAT(Records(file, Documents()),
                  ElementsAre(RowWith(cell), RowWith("\"x"), RowWith("")));
      EXPECT_THAT(WarningsOf(file), IsEmpty());
      EXPECT_THAT(ErrorText(file, Csv({.quotes = CsvQuotes::kCsv})), HasSubstr("misplaced quote"));
    }
  }
}

TEST(Dumps, AmbiguousQuotesNameTheOption) {
  const std::string merged = "id\tc\tt\n7\ta\t\"x\n7\ta\ty\n7\ta\tz\"\n";
  EXPECT_THAT(Records(merged, Documents()), ElementsAre(RowWith("x\n7\ta\ty\n7\ta\tz")));
  EXPECT_THAT(WarningsOf(merged), ElementsAre(StartsWith("f:2: a quoted cell spans lines")));
  EXPECT_THAT(WarningsOf(merged, Csv({.quotes = CsvQuotes::kCsv})), IsEmpty());
  EXPECT_THAT(Records(merged, Csv({.quotes = CsvQuotes::kNone})),
              ElementsAre(RowWith("\"x"), RowWith("y"), RowWith("z\"")));

  EXPECT_THAT(WarningsOf("id\tc\n1\t\"two\nlines\"\n2\t\"27\"\"\"\n"), IsEmpty());
  EXPECT_THAT(WarningsOf("id\tc\n1\t\"x\"\n2\t\"y\"\n"), ElementsAre(HasSubstr("are removed")));
  EXPECT_THAT(WarningsOf("id\tc\n1\t27\"\n2\t\"y\"\n"), ElementsAre(HasSubstr("are kept")));
  for (const char* file :
       {"id\tc\n1\t\"x\"\n2\t27\"\n", "id\tc\n1\t\"x\n", "id\tc\n\"1\tx\"\n", "id,c\n1,27\"\n"}) {
    EXPECT_THAT(ErrorText(file), HasSubstr("--quotes none")) << file;
  }
}

TEST(Dumps, OtherDelimitersAreALastResortOrAnOption) {
  EXPECT_EQ(Records("id,c,x|id|c|y\n1,2,3|4|5|6\n", Documents()).at(0).key, "1");
  EXPECT_THAT(ErrorText("id:c:t\n7:a:x"), HasSubstr("--delimiter"));
  EXPECT_THAT(Records("id:c:t\n7:a:x", Csv({.delimiter = ':'})), ElementsAre(RowWith("x")));
  EXPECT_THAT(ErrorText(R"({"id": 1, "c": 1})", Csv({.delimiter = ':'})), HasSubstr("are for CSV"));
}

TEST(ImportedExpiry, NeedsASpaceWithATtlUnlessItIsNeverOrDropped) {
  const auto expiring = [](const std::string& at) {
    return Envelope(R"(1, "expiresAtMillis": )" + at);
  };
  ReadOptions options = {.spaces = std::set<std::string>{"s"}};
  EXPECT_THAT(ErrorText(expiring("5"), options), HasSubstr("pass --drop-expiry"));
  EXPECT_FALSE(Records(expiring("0"), options).at(0).expires_at_millis);
  options.drop_expiry = true;
  EXPECT_FALSE(Records(expiring("5"), options).at(0).expires_at_millis);
  options.require_ttl = true;
  EXPECT_THAT(ErrorText(Envelope("1"), options), HasSubstr("remove --ttl"));

  options.ttl_spaces = {"s"};
  options.drop_expiry = false;
  EXPECT_EQ(Records(expiring("0"), options).at(0).expires_at_millis, kNeverExpires);
  EXPECT_FALSE(Records(expiring("null"), options).at(0).expires_at_millis);
  for (const char* invalid : {"-1", "1.5", "true", "253402300800000"}) {
    EXPECT_THAT(ErrorText(expiring(invalid), options), StartsWith("f:1: expiresAtMillis must be"));
  }
}

TEST(ImportedExpiry, OfDocumentsComesOnlyFromTheNamedField) {
  ReadOptions options = Documents();
  EXPECT_FALSE(Records(R"({"id":1,"c":1,"expiresAtMillis":5})", options).at(0).expires_at_millis);
  options.expiry_field = "e";
  for (const char* file :
       {"id,c,e\n1,a,1893456000\n2,a,\n",
        R"([{"id":1,"c":1,"e":{"$date":"2030-01-01T00:00:00Z"}},{"id":2,"c":1,"e":null}])"}) {
    EXPECT_EQ(Records(file, options).at(0).expires_at_millis, 1'893'456'000'000U);
    EXPECT_FALSE(Records(file, options).at(1).expires_at_millis);
  }
  ExpectErrors({{R"({"id":1,"c":1})", "f:1: the document has no top-level field 'e'"},
                {"id,c,e\n1,a,01/02/2030\n", "f:2: field 'e' must be a time"}},
               options);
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
  for (const auto& [start, piece] : Cases{{"\n{\"id\": \"", "x"},
                                          {"id,c\n1,\"", "x\n"},
                                          {"id,c\n", ","},
                                          {"id\tc\n", "x"},
                                          {"id\tc\t2\"\n", "\t"}}) {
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
