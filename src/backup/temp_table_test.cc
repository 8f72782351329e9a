#include "backup/temp_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sys/resource.h>

#include <csignal>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"

namespace etalon::backup {
namespace {

TEST(TempTable, AgreesWithAMap) {
  Random random(1);
  const auto bytes = [&random] {
    std::string text(random.Below(4), '\0');
    for (char& c : text) c = "\0\1a\xFF"[random.Below(4)];
    return text;
  };
  TempTable table;
  std::map<std::string, std::string> map;
  for (int step = 0; step < 1000; ++step) {
    const std::string key = bytes();
    const std::string other = bytes();
    if (step % 10 == 0 && key <= other) {
      ASSERT_TRUE(table.EraseRange(key, other).ok());
      map.erase(map.lower_bound(key), map.lower_bound(other));
    } else {
      ASSERT_TRUE(table.Put(key, other).ok());
      map[key] = other;
    }
    ASSERT_EQ(table.Get(other).value(),
              map.contains(other) ? std::optional(map[other]) : std::nullopt);
    std::vector<std::pair<std::string, std::string>> entries;
    const auto note = [&entries](const std::string& found, const std::string& value) {
      entries.emplace_back(found, value);
      return OkStatus();
    };
    ASSERT_TRUE(table.ForEach(note).ok());
    ASSERT_THAT(entries, ::testing::ElementsAreArray(map));
  }
}

Status FillWith16MiB(TempTable& table) {
  for (std::uint64_t i = 0; i < 16 << 10; ++i) {
    ETALON_RETURN_IF_ERROR(table.Put(TempTable::KeyOf(i), std::string(1 << 10, 'x')));
  }
  return OkStatus();
}

TEST(TempTable, KeepsLargeContentOutOfMemory) {
  TempTable table;
  sqlite3_memory_highwater(/*resetFlag=*/1);
  ASSERT_EQ(FillWith16MiB(table).ToString(), "OK");
  EXPECT_EQ(table.Get(TempTable::KeyOf(0)).value(), std::string(1 << 10, 'x'));
  ASSERT_TRUE(table.EraseRange("", "z").ok());
  EXPECT_GT(sqlite3_memory_highwater(0), 0);
  EXPECT_LT(sqlite3_memory_highwater(0), 3 << 20);
}

// Otherwise a deletion could rely on a table that has lost entries.
TEST(TempTable, KeepsFailingAfterAFailedWrite) {
  rlimit limit{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &limit), 0);
  const rlimit small{1 << 20, limit.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &small), 0);
  TempTable table;
  const Status filled = FillWith16MiB(table);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &limit), 0);
  std::signal(SIGXFSZ, handler);
  EXPECT_THAT(filled.message(), ::testing::HasSubstr("check TMPDIR"));
  EXPECT_EQ(table.Get(TempTable::KeyOf(0)).status().ToString(), filled.ToString());
}

}  // namespace
}  // namespace etalon::backup
