#include "common/termination.h"

#include <gtest/gtest.h>

#include <string>

#include "common/exit_codes.h"

namespace etalon {
namespace {

TEST(Termination, AForeignDiskIsRecognizedByItsReason) {
  const std::string line = TerminationLine(FailedPrecondition(Reason::kForeignDisk, "any text"));
  EXPECT_EQ(line, "etalon-storage: FOREIGN_DISK: any text");
  EXPECT_TRUE(EndedWithForeignDisk(kExitRefused, line));
  EXPECT_TRUE(EndedWithForeignDisk(kExitRefused, "an earlier line\n" + line + "\n"));
  EXPECT_FALSE(EndedWithForeignDisk(kExitFailed, line));
  EXPECT_FALSE(EndedWithForeignDisk(kExitRefused, ""));
}

TEST(Termination, TheMessageDoesNotDecide) {
  const Status newer = FailedPrecondition(
      Reason::kNewerFormat, "/this data directory belongs to me/FOREIGN_DISK: has format 9");
  EXPECT_FALSE(EndedWithForeignDisk(kExitRefused, TerminationLine(newer)));
}

TEST(Termination, TheLineOfTheFirstReleaseIsUnderstood) {
  EXPECT_TRUE(EndedWithForeignDisk(
      kExitRefused, "etalon-storage: this data directory belongs to replica a of shard 1\n"));
}

}  // namespace
}  // namespace etalon
