#include "ctl/kubernetes/plugin.h"

#include <gtest/gtest.h>

namespace etalon::ctl {
namespace {

using CommandWords = std::vector<std::string>;

TEST(TranslateCommandLine, LeavesThatOfEtalonctlUnchanged) {
  EXPECT_EQ(TranslateCommandLine({"/kubectl-etalon/etalonctl", "get", "a"}),
            (CommandWords{"get", "a"}));
}

TEST(TranslateCommandLine, TurnsThePluginsFirstOperandIntoTheCollection) {
  EXPECT_EQ(TranslateCommandLine({"/bin/kubectl-etalon", "orders", "-o", "json", "status"}),
            (CommandWords{"--collection=orders", "-o", "json", "status"}));
  EXPECT_EQ(
      TranslateCommandLine({"kubectl-etalon", "-n", "shop", "--context=c", "status", "shards"}),
      (CommandWords{"-n", "shop", "--context=c", "--collection=status", "shards"}));
  EXPECT_EQ(TranslateCommandLine({"kubectl-etalon", "--user", "app", "orders", "status"}),
            (CommandWords{"--user", "app", "--collection=orders", "status"}));
  EXPECT_EQ(TranslateCommandLine({"etalonctl", "--kubectl-plugin", "orders", "status"}),
            (CommandWords{"--collection=orders", "status"}));
}

TEST(TranslateCommandLine, NeedsACollectionAndACommandExceptForHelp) {
  EXPECT_FALSE(TranslateCommandLine({"kubectl-etalon"}));
  EXPECT_FALSE(TranslateCommandLine({"kubectl-etalon", "-n"}));
  EXPECT_FALSE(TranslateCommandLine({"kubectl-etalon", "-n", "shop", "orders"}));
  EXPECT_EQ(TranslateCommandLine({"kubectl-etalon", "--help"}), CommandWords{"--help"});
}

}  // namespace
}  // namespace etalon::ctl
