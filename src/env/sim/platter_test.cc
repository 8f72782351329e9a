#include "env/sim/platter.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

namespace etalon::sim {
namespace {

// The directory "d" has been emptied and removed, and neither step has been synced.
Platter WithRemovedDirectory() {
  Platter platter;
  platter.Place("d", nullptr);
  platter.Place("d/same", std::make_shared<Platter::File>("old"));
  platter.Place("d/other", std::make_shared<Platter::File>("old"));
  platter.Unlink("d/same");
  platter.Unlink("d/other");
  platter.Unlink("d");
  return platter;
}

TEST(PlatterTest, RemovalsInAnOldDirectoryDoNotAffectOneThatTakesItsName) {
  Platter platter = WithRemovedDirectory();
  platter.Place("new", nullptr);
  platter.Place("new/same", std::make_shared<Platter::File>("new"));
  platter.Rename("new", "d");
  platter.SyncDir("");
  platter.SyncDir("d");
  Random random(1);
  platter.LosePower(random);
  ASSERT_TRUE(platter.names().contains("d/same"));
  EXPECT_EQ(platter.names().at("d/same")->content(), "new");
}

TEST(PlatterTest, FilesOfAnOldDirectoryDoNotReturnInOneThatTakesItsName) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Platter platter = WithRemovedDirectory();
    platter.Link("d", nullptr);
    platter.SyncDir("");
    Random random(seed);
    platter.LosePower(random);
    EXPECT_EQ(platter.names(), (Platter::Names{{"d", nullptr}})) << seed;
  }
}

}  // namespace
}  // namespace etalon::sim
