#include "env/task_scope.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <utility>

#include "env/executor.h"

namespace etalon {
namespace {

TEST(TaskScope, PassesArgumentsAndCapturesThatCanOnlyMove) {
  const TaskScope scope;
  int sum = 0;
  UniqueFunction<void(std::unique_ptr<int>)> add = scope.Bind(
      [&sum, first = std::make_unique<int>(1)](std::unique_ptr<int> n) { sum = *first + *n; });
  add(std::make_unique<int>(2));
  EXPECT_EQ(sum, 3);
}

TEST(TaskScope, ACallbackDoesNothingAfterTheScopeIsDestroyed) {
  std::optional<TaskScope> scope(std::in_place);
  int runs = 0;
  Task task = scope->Bind([&runs] { ++runs; });
  task();
  scope.reset();
  task();
  EXPECT_EQ(runs, 1);
}

TEST(TaskScope, CancelAllAffectsOnlyEarlierCallbacks) {
  TaskScope scope;
  int earlier = 0;
  int later = 0;
  Task first = scope.Bind([&earlier] { ++earlier; });
  scope.CancelAll();
  Task second = scope.Bind([&later] { ++later; });
  first();
  second();
  EXPECT_EQ(earlier, 0);
  EXPECT_EQ(later, 1);
}

TEST(TaskScope, CloseAlsoAffectsLaterCallbacks) {
  TaskScope scope;
  int runs = 0;
  Task earlier = scope.Bind([&runs] { ++runs; });
  scope.Close();
  scope.CancelAll();
  Task later = scope.Bind([&runs] { ++runs; });
  earlier();
  later();
  EXPECT_EQ(runs, 0);
}

TEST(TaskScope, ARunningCallbackSeesThatItDestroyedItsScope) {
  std::optional<TaskScope> scope(std::in_place);
  const TaskScope::Token token = scope->token();
  bool before = true;
  bool after = false;
  scope->Bind([&] {
    before = token.canceled();
    scope.reset();
    after = token.canceled();
  })();
  EXPECT_FALSE(before);
  EXPECT_TRUE(after);
}

}  // namespace
}  // namespace etalon
