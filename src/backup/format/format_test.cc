#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "backup/format/coverage.h"
#include "backup/format/manifest.h"
#include "backup/restore/space_map.h"
#include "common/random.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

using ::testing::HasSubstr;

TEST(Coverage, AgreesWithCountingRoutingValues) {
  constexpr std::uint32_t kCount = 3;
  constexpr std::uint32_t kValues = kCount << 3;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    Coverage coverage(kCount);
    std::vector<bool> covered(kValues);
    for (std::uint32_t left = kValues; left > 0;) {
      ASSERT_FALSE(coverage.complete());
      const auto level = static_cast<std::uint8_t>(random.Below(4));
      const BucketId bucket{level, static_cast<std::uint32_t>(random.Below(kCount << level))};
      bool free = true;
      for (std::uint32_t v = bucket.number; v < kValues; v += kCount << level) free &= !covered[v];
      ASSERT_EQ(coverage.Add(bucket), free) << "seed " << seed << ", " << ToString(bucket);
      for (std::uint32_t v = bucket.number; free && v < kValues; v += kCount << level, --left) {
        covered[v] = true;
      }
    }
    EXPECT_TRUE(coverage.complete());
    EXPECT_FALSE(coverage.FirstMissing());
  }
}

TEST(Coverage, RejectsBucketsThatDoNotExist) {
  Coverage coverage(3);
  EXPECT_FALSE(coverage.Add({0, 3}));
  EXPECT_FALSE(coverage.Add({1, 6}));
  EXPECT_FALSE(coverage.Add({200, 0}));
  EXPECT_EQ(coverage.fraction(), 0);
}

Manifest SampleManifest() {
  Manifest manifest{.id = NewBackupId(1'798'447'560'000, 0x1a2b3c4d),
                    .label = "manual",
                    .collection = CollectionId(7),
                    .collection_name = "orders",
                    .bucket_count = 4};
  manifest.index = {.backup = manifest.id, .sha256 = std::string(64, 'a')};
  manifest.shard_by.set_field("\"größe\"\n");
  manifest.shard_by.set_hash(v1::HASH_CRC32);
  for (const char* name : {"a", "b"}) {
    v1::Space& space = manifest.spaces.emplace_back();
    space.set_name(name);
    space.set_number(static_cast<std::uint32_t>(manifest.spaces.size()));
  }
  manifest.functions.add_modules()->set_source(std::string("-- \xff\0", 5));
  manifest.functions.add_declarations()->set_read_only(true);
  return manifest;
}

TEST(Manifest, SurvivesEncodingAndOtherLineEndings) {
  const Manifest manifest = SampleManifest();
  EXPECT_EQ(manifest.id, "20261228-084600-1a2b3c4d");
  std::string saved = "\xEF\xBB\xBF";
  for (const char c : EncodeManifest(manifest)) saved += c == '\n' ? "\r\n" : std::string(1, c);
  const Result<Manifest> decoded = DecodeManifest(saved);
  ASSERT_TRUE(decoded.ok()) << decoded.status().ToString();
  EXPECT_EQ(EncodeManifest(*decoded), EncodeManifest(manifest));
  EXPECT_EQ(decoded->functions.SerializeAsString(), manifest.functions.SerializeAsString());
}

TEST(Manifest, NoDamageChangesItsMeaning) {
  const std::string text = EncodeManifest(SampleManifest());
  for (std::size_t i = 0; i + 1 < text.size(); ++i) {
    EXPECT_EQ(DecodeManifest(text.substr(0, i)).status().code(), Code::kDataLoss) << i;
    std::string flipped = text;
    flipped[i] ^= 1;
    const Result<Manifest> decoded = DecodeManifest(flipped);
    EXPECT_EQ(decoded.ok() ? EncodeManifest(*decoded) : text, text) << i;
  }
  EXPECT_THAT(DecodeManifest(std::string(1'000'000, '[')).status().message(), HasSubstr("nested"));
  EXPECT_EQ(DecodeManifest(R"({"format": 3})").status().reason(), Reason::kNewerFormat);
}

TEST(Manifest, OnlyAPartialOrPackedOneIsInFormat2) {
  Manifest manifest = SampleManifest();
  EXPECT_THAT(EncodeManifest(manifest), HasSubstr(R"("format": 1)"));
  EXPECT_THAT(EncodeClaim({}), HasSubstr(R"("format":1)"));
  Manifest packed = manifest;
  packed.packed = true;
  EXPECT_THAT(EncodeManifest(packed), HasSubstr(R"("format": 2)"));
  for (const Gaps& gaps : {Gaps{1, {0, 1, 2, 7}}, Gaps{.uncompared_shards = {"shard-1"}}}) {
    manifest.gaps = gaps;
    EXPECT_THAT(EncodeManifest(manifest), HasSubstr(R"("format": 2)"));
    EXPECT_EQ(DecodeManifest(EncodeManifest(manifest)).value().gaps, gaps);
  }
  auto later = nlohmann::json::parse(EncodeManifest(manifest));
  later["backup"]["requires"].push_back("unknown");
  later["sha256"] = security::Sha256Hex(later["backup"].dump());
  EXPECT_EQ(DecodeManifest(later.dump()).status().reason(), Reason::kNewerFormat);
  for (const Gaps& gaps : {Gaps{1, {8}}, Gaps{20, {0}}, Gaps{200, {0}}}) {
    manifest.gaps = gaps;
    EXPECT_EQ(DecodeManifest(EncodeManifest(manifest)).status().code(), Code::kDataLoss);
  }
}

TEST(Gaps, AreWrittenAsRanges) {
  EXPECT_EQ(DescribeGaps({1, {0, 1, 2, 7}}), "4 buckets are missing (0-2,7 at level 1)");
  for (const char* text : {",", "1,", "-1", "1-", "2-1", "1,1", "0-8", "1 2", "99999999999"}) {
    EXPECT_FALSE(ParseRanges(text, 8)) << text;
  }
  Gaps many;
  for (std::uint32_t bucket = 0; bucket <= 9000; bucket += 2) many.missing.push_back(bucket);
  EXPECT_LT(DescribeGaps(many).size(), 300U);
  EXPECT_THAT(DescribeGaps(many, /*abbreviate=*/false), HasSubstr(",9000)"));
}

TEST(Manifest, NamesNoFileOutsideItsCollection) {
  Manifest manifest = SampleManifest();
  manifest.index.backup = "../../../../../../../etc";
  EXPECT_THAT(DecodeManifest(EncodeManifest(manifest)).status().message(), HasSubstr("file name"));
}

TEST(SpaceMap, RenumbersAndReordersRecords) {
  const auto payload = [](const std::vector<std::pair<std::uint16_t, std::string>>& records) {
    std::string out;
    for (const auto& [space, value] : records) {
      bucket::AppendChunkRecord(
          {store::DataKey(RoutingValue(5), 4, SpaceId(space), "", "k"), value}, &out);
    }
    return out;
  };
  v1::Topology target;
  target.add_spaces()->set_name("b");
  target.mutable_spaces(0)->set_number(1);
  EXPECT_THAT(SpaceMap::Create(SampleManifest(), target).status().message(), HasSubstr("space a"));
  target.add_spaces()->set_name("a");
  target.mutable_spaces(1)->set_number(300);
  const SpaceMap map = SpaceMap::Create(SampleManifest(), target).value();
  EXPECT_EQ(map.Translate(payload({{1, "in a"}, {2, ""}})).value(),
            payload({{1, ""}, {300, "in a"}}));
  EXPECT_EQ(map.Translate(payload({{3, ""}})).status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace etalon::backup
