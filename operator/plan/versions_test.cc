#include "operator/plan/versions.h"

#include <gtest/gtest.h>

namespace etalon::controller {
namespace {

TEST(Versions, EachReleaseHasAFormat) {
  for (const char* version : {"0.0.1", "0.1", "0.1.0", "v0.1.99", "0.1.0-debug", "0.1.0_2"})
    EXPECT_EQ(FormatOfVersion(version), 1u) << version;
  for (const char* version : {"0.2.0", "v0.2", "0.2.0-rc.1"})
    EXPECT_EQ(FormatOfVersion(version), 5u) << version;
  EXPECT_EQ(FormatOfVersion("0.3.0"), 6u);
  for (const char* version : {"0.4.0", "0.10.0", "1.0.0", "1.1.0+build"})
    EXPECT_EQ(FormatOfVersion(version), 7u) << version;
}

TEST(Versions, OtherTagsAreNotVersions) {
  for (const char* tag : {"", "v", "latest", "4027816", "0.", "0.1.", "0.1.x", "0.1.0a", "0.1.0.0",
                          "-0.1.0", "main-0.1.0", "0.99999999999.0"})
    EXPECT_EQ(FormatOfVersion(tag), std::nullopt) << tag;
}

TEST(Versions, TheTagOfAnImageIsNeitherItsPortNorItsDigest) {
  EXPECT_EQ(ImageTag("etalon/etalon-storage:0.1.0"), "0.1.0");
  EXPECT_EQ(ImageTag("registry:5000/storage:0.2.0@sha256:abcd"), "0.2.0");
  for (const char* image : {"", "storage", "registry:5000/storage", "storage@sha256:abcd"})
    EXPECT_EQ(ImageTag(image), "") << image;
}

}  // namespace
}  // namespace etalon::controller
