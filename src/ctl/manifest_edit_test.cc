#include "ctl/manifest_edit.h"

#include <gtest/gtest.h>

namespace etalon::ctl {
namespace {

TEST(WithShardNum, ChangesThatNumberAlone) {
  const std::string before =
      "# earlier, shardNum: 2\n"
      "kind: Other\n"
      "spec: {shardNum: 9}\n"
      "---\n"
      "kind: ShardedCollection  # \u00fcber alles\n"
      "metadata: {name: a, labels: {shardNum: '5'}}\n"
      "spec:\n"
      "  # shardNum: 3\n"
      "  shardNum:   4   # as many as there are\n"
      "  bucketCount: 4\n";
  const auto after = WithShardNum(before, 12);
  ASSERT_TRUE(after.ok()) << after.status().ToString();
  std::string expected = before;
  const std::string old = "shardNum:   4 ";
  expected.replace(expected.find(old), old.size(), "shardNum:   12 ");
  EXPECT_EQ(*after, expected);
}

TEST(WithShardNum, FlowStyleAndNothingElse) {
  const auto after = WithShardNum("{kind: ShardedCollection, spec: {version: 1, shardNum: 10}}", 7);
  ASSERT_TRUE(after.ok());
  EXPECT_EQ(*after, "{kind: ShardedCollection, spec: {version: 1, shardNum: 7}}");
}

TEST(WithShardNum, RefusesWhatItDoesNotUnderstand) {
  for (const char* text :
       {"", "kind: Other\n", "kind: ShardedCollection\n", "kind: ShardedCollection\nspec: 3\n",
        "kind: ShardedCollection\nspec: {shardNum: many}\n",
        "kind: ShardedCollection\nspec: {shardNum: '4'}\n",
        "kind: ShardedCollection\nspec: {shardNum: [1]}\n", "a: [", "- 1\n"}) {
    const auto after = WithShardNum(text, 7);
    EXPECT_FALSE(after.ok()) << text;
    EXPECT_EQ(after.status().reason(), Reason::kInvalidCfg) << text;
  }
}

}  // namespace
}  // namespace etalon::ctl
