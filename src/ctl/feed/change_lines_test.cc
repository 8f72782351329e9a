#include "ctl/feed/change_lines.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

namespace etalon::ctl {
namespace {

client::Change ParsedChange(const std::string& sharding_key, const std::string& record) {
  using google::protobuf::TextFormat;
  client::Change change;
  EXPECT_TRUE(TextFormat::ParseFromString(sharding_key, &change.sharding_key));
  EXPECT_TRUE(TextFormat::ParseFromString("space: 's' " + record, &change.record));
  return change;
}

TEST(ChangeLines, AnEventIsOneLineAfterTheDroppedSpaces) {
  client::ChangeBatch batch = {.token = "t"};
  EXPECT_EQ(ChangeLines(batch), "");
  batch.events = {
      {{ParsedChange("text: 'Zoë'", R"(key: "a" put: "1\n2" expires_at_millis: 9)"),
        ParsedChange("int: -7", "key: 'b' delete: true removes_keyless { routing_value: 0 }")},
       5},
      {{ParsedChange("routing_value: 3", "key: 'c' expired: true")}, 6}};
  batch.dropped_spaces = {"carts"};
  EXPECT_EQ(ChangeLines(batch),
            R"({"droppedSpace":"carts"})"
            "\n"
            R"({"timeMillis":5,"changes":[)"
            R"({"shardKey":"Zoë","space":"s","action":"put","key":"a","value":"1\n2",)"
            R"("expiresAtMillis":9},)"
            R"({"shardKey":-7,"space":"s","action":"delete","key":"b","removesKeyless":0}]})"
            "\n"
            R"({"timeMillis":6,"changes":[)"
            R"({"routingValue":3,"space":"s","action":"expired","key":"c"}]})"
            "\n");
}

TEST(ChangeLines, OnlyBytesThatAreNotTextAreInBase64) {
  client::ChangeBatch batch;
  batch.events = {{{ParsedChange(R"(raw: "\377")", R"(key: "\376" put: "")"),
                    ParsedChange("raw: 'k'", R"(delete_range { start: "a" end: "a\377" })"),
                    ParsedChange("text: ''", "delete_range {}")}}};
  EXPECT_EQ(ChangeLines(batch),
            R"({"timeMillis":0,"changes":[)"
            R"({"shardKeyBase64":"/w==","space":"s","action":"put","keyBase64":"/g==","value":""},)"
            R"({"shardKey":"k","space":"s","action":"deleteRange","start":"a","endBase64":"Yf8="},)"
            R"({"shardKey":"","space":"s","action":"deleteRange","start":""}]})"
            "\n");
}

}  // namespace
}  // namespace etalon::ctl
