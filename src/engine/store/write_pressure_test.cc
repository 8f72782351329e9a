#include "engine/store/write_pressure.h"

#include "gtest/gtest.h"

namespace etalon::store {
namespace {

TEST(WritePressureTest, RisesGraduallyWithEachBacklog) {
  const WriteBacklog normal{.write_buffer_bytes = 100,
                            .change_bytes = 200,
                            .level0_files = 20,
                            .debt_bytes = 50'000,
                            .table_bytes = 100'000};
  const auto with = [&normal](std::uint64_t WriteBacklog::*field, std::uint64_t value) {
    WriteBacklog backlog = normal;
    backlog.*field = value;
    return WritePressure(backlog);
  };
  EXPECT_EQ(WritePressure(normal), 0);
  EXPECT_DOUBLE_EQ(with(&WriteBacklog::change_bytes, 250), 0.5);
  EXPECT_DOUBLE_EQ(with(&WriteBacklog::change_bytes, 400), 1);
  EXPECT_DOUBLE_EQ(with(&WriteBacklog::level0_files, 42), 0.45);
  EXPECT_DOUBLE_EQ(with(&WriteBacklog::level0_files, 70), 0.9);
  EXPECT_DOUBLE_EQ(with(&WriteBacklog::debt_bytes, 125'000), 0.45);
  EXPECT_DOUBLE_EQ(with(&WriteBacklog::table_bytes, 0), 0.9 * (50'000 - 12'800) / (3 * 12'800));
}

}  // namespace
}  // namespace etalon::store
