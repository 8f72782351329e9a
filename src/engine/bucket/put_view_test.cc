#include "engine/bucket/put_view.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/random.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {
namespace {

// Replicas of different versions apply the same log, so the view must never accept more.
bool ViewsPutLikeTheParser(const std::string& bytes) {
  const std::optional<PutView> view = ViewPut(bytes);
  if (!view) return false;
  v1::PutArgs args;
  EXPECT_TRUE(args.ParseFromString(bytes)) << ::testing::PrintToString(bytes);
  EXPECT_EQ(view->space, args.space());
  EXPECT_EQ(view->key, args.key());
  EXPECT_EQ(view->value, args.value());
  return true;
}

TEST(PutView, ReadsWhatTheGeneratedCodeWrites) {
  for (const std::size_t size : {0, 1, 128, 3'000'000}) {
    v1::PutArgs args;
    args.set_space("orders");
    args.set_key(std::string(size % 1000, '\0'));
    args.set_value(std::string(size, '\xff'));
    EXPECT_TRUE(ViewsPutLikeTheParser(args.SerializeAsString())) << size;
  }
}

TEST(PutView, AgreesWithTheParserOnRepeatedOverlongAndTruncatedFields) {
  const std::string zero(1, '\0');
  const std::vector<std::string> pieces = {
      "\x0a\x01s", "\x0a\x01\xff",          "\x12\x02ky", "\x1a\x01v", "\x1a", "\x9a",
      "\x80\x80",  "\x81\x80\x80\x80\x10v", "\x20\x01",   "\x22\x01u", zero};
  Random random(1);
  int viewed = 0;
  for (int i = 0; i < 50'000; ++i) {
    std::string bytes;
    for (auto count = random.Below(7); count > 0; --count)
      bytes += pieces[random.Below(pieces.size())];
    viewed += ViewsPutLikeTheParser(bytes) && !bytes.empty() ? 1 : 0;
  }
  EXPECT_GT(viewed, 1000);
}

}  // namespace
}  // namespace etalon::bucket
