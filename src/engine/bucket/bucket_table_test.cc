#include "engine/bucket/bucket_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>

#include "common/random.h"
#include "engine/bucket/testing/map_store.h"

namespace etalon::bucket::testing {
namespace {

constexpr TransferId kTransfer{ShardUid(0xb), Term(3), LogIndex(77)};
constexpr std::uint32_t kLast = kModulusCap - 1;

// Reads what the store holds; false when it is damaged.
bool Load(const MapStore& store, BucketTable* table) {
  for (const auto& [key, value] : store.map) {
    v1::BucketPage page;
    if (!page.ParseFromString(value) || !table->Load(page)) return false;
  }
  return true;
}

struct TableModel {
  std::map<std::uint32_t, Row> rows;
  std::map<std::uint32_t, Marks> marks;
};

void ExpectSame(const BucketTable& table, const TableModel& model) {
  const BucketTable::Rows rows = table.rows();
  EXPECT_EQ((std::map<std::uint32_t, Row>(rows.begin(), rows.end())), model.rows);
  EXPECT_EQ(rows.size(), model.rows.size());
  EXPECT_EQ(rows.empty(), model.rows.empty());
  std::map<std::uint32_t, Marks> marks;
  Epoch highest;
  std::map<RowStatus, std::uint64_t> counts;
  for (auto b = table.NextKnown(0); b; b = table.NextKnown(*b + 1)) {
    if (table.FindMarks(*b) != Marks()) marks[*b] = table.FindMarks(*b);
    EXPECT_TRUE(model.rows.contains(*b) || model.marks.contains(*b)) << *b;
  }
  EXPECT_EQ(marks, model.marks);
  for (const auto& [bucket, row] : model.rows) {
    EXPECT_EQ(table.FindRow(bucket), row);
    EXPECT_EQ(table.NextKnown(bucket), bucket);
    ++counts[row.status];
    highest = std::max({highest, row.epoch, row.own_seen});
  }
  for (int status = 1; status <= 7; ++status) {
    EXPECT_EQ(table.CountOf(RowStatus(status)), counts[RowStatus(status)]);
  }
  for (const auto& [bucket, m] : model.marks) {
    EXPECT_EQ(table.NextKnown(bucket), bucket);
    highest = std::max({highest, m.own, m.left_epoch.Next()});
  }
  EXPECT_EQ(table.HighestEpoch(), highest);
}

Row RandomRow(Random& random) {
  Row row{.status = RowStatus(1 + random.Below(7)), .epoch = Epoch(1 + random.Below(2))};
  if (random.Chance(1, 3)) row.transfer = kTransfer;
  if (random.Chance(1, 5)) row.own_seen = Epoch((std::uint64_t{1} << 47) - 2);
  return row;
}

Marks RandomMarks(Random& random) {
  Marks marks{.own = Epoch(random.Below(3))};
  if (random.Chance(1, 3)) {
    marks.left_epoch = Epoch(1);
    marks.left = kTransfer;
    marks.left_to = ShardUid(0xc);
  }
  return marks;
}

TEST(BucketTableTest, IsTwoMapsAndComesBackFromTheStore) {
  Random random(1);
  BucketTable table;
  TableModel model;
  MapStore store;
  std::size_t most = 0;
  for (int round = 0; round < 300; ++round) {
    const bool clear = round % 50 > 40;  // now and then nearly everything goes
    for (int i = 0; i < 20; ++i) {
      // Around the edges of pages, and at the very end.
      auto bucket = static_cast<std::uint32_t>(random.Below(100));
      if (random.Chance(1, 10)) bucket = kLast - bucket;
      if (random.Chance(1, 2)) {
        const bool gone = clear || random.Chance(1, 4);
        table.SetRow(bucket, std::nullopt);
        model.rows.erase(bucket);
        if (gone) continue;
        model.rows[bucket] = RandomRow(random);
        table.SetRow(bucket, model.rows[bucket]);
      } else {
        const Marks marks = clear ? Marks() : RandomMarks(random);
        table.SetMarks(bucket, marks);
        model.marks.erase(bucket);
        if (marks != Marks()) model.marks[bucket] = marks;
      }
    }
    ExpectSame(table, model);
    store::Batch batch;
    table.PutChanged(&batch);
    ASSERT_TRUE(store.Write(std::move(batch)).ok());
    table.PutChanged(&batch);
    EXPECT_TRUE(batch.empty()) << "once is enough";
    BucketTable loaded;
    ASSERT_TRUE(Load(store, &loaded));
    EXPECT_EQ(loaded, table);
    ExpectSame(loaded, model);
    loaded.PutChanged(&batch);
    EXPECT_TRUE(batch.empty()) << "what was read is written already";
    if (HasFailure()) return;
    most = std::max(most, store.map.size());
  }
  EXPECT_EQ(most, 8u) << "pages of buckets 0 to 99, and of the last hundred";
  for (const std::uint32_t first : {0u, kLast - 99}) {
    for (std::uint32_t bucket = first; bucket < first + 100; ++bucket) {
      table.SetRow(bucket, std::nullopt);
      table.SetMarks(bucket, {});
    }
  }
  store::Batch batch;
  table.PutChanged(&batch);
  ASSERT_TRUE(store.Write(std::move(batch)).ok());
  EXPECT_TRUE(store.map.empty());
  EXPECT_EQ(table, BucketTable());
}

TEST(BucketTableTest, SeveralChangesOfAPageAreOneRecord) {
  BucketTable table;
  for (std::uint32_t bucket = 0; bucket < 3 * BucketTable::kPageBuckets; ++bucket) {
    table.SetMarks(bucket, {.own = Epoch(1)});
    table.SetRow(bucket, Row{.status = RowStatus::kActive, .epoch = Epoch(1)});
  }
  store::Batch batch;
  table.PutChanged(&batch);
  EXPECT_EQ(batch.ops().size(), 3u);
  EXPECT_LT(batch.bytes(), 3u * 150) << "a bucket that is just here takes a few bytes";
}

TEST(BucketTableTest, RepeatCopiesRowsAndMarks) {
  Random random(2);
  constexpr std::uint32_t kModulus = 45;  // the copies lie otherwise in their pages
  BucketTable table;
  TableModel model;
  for (std::uint32_t bucket = 0; bucket < kModulus; bucket += 1 + bucket % 3) {
    const Row row = RandomRow(random);
    const Marks marks = RandomMarks(random);
    table.SetRow(bucket, row);
    table.SetMarks(bucket, marks);
    for (std::uint32_t copy = bucket; copy < 4 * kModulus; copy += kModulus) {
      model.rows[copy] = row;
      if (marks != Marks()) model.marks[copy] = marks;
    }
  }
  table.Repeat(kModulus, 4 * kModulus);
  ExpectSame(table, model);
}

// A page with all that there can be in one.
v1::BucketPage Page() {
  BucketTable table;
  table.SetMarks(32, {.own = Epoch(5)});
  table.SetRow(32, Row{.status = RowStatus::kActive, .epoch = Epoch(5)});
  table.SetRow(40, Row{.status = RowStatus::kReceiving, .epoch = Epoch(2), .transfer = kTransfer});
  table.SetRow(41, Row{.status = RowStatus::kReceiving, .epoch = Epoch(2), .transfer = kTransfer});
  table.SetMarks(50, {.own = Epoch(5), .left_epoch = Epoch(5), .left = kTransfer});
  table.SetMarks(63, {.own = Epoch(5), .left_epoch = Epoch(5), .left = kTransfer});
  store::Batch batch;
  table.PutChanged(&batch);
  v1::BucketPage page;
  EXPECT_TRUE(page.ParseFromString(batch.ops().at(0).value));
  return page;
}

TEST(BucketTableTest, DamagedPagesAreRefused) {
  const auto loads = [](const std::function<void(v1::BucketPage&)>& change) {
    v1::BucketPage page = Page();
    change(page);
    return BucketTable().Load(page);
  };
  EXPECT_TRUE(loads([](v1::BucketPage&) {}));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.Clear(); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.set_number(0); })) << "the rows are of another page";
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.set_number(UINT32_MAX); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_status()->push_back('\1'); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { (*p.mutable_status())[0] = '\x8'; }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { (*p.mutable_status())[0] = '\xff'; }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { (*p.mutable_status())[8] = '\1'; }))
      << "the row says otherwise";
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_own()->RemoveLast(); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.set_own(18, 4); })) << "the marks say otherwise";
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_rows(0)->set_bucket(64); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_rows(0)->set_bucket(41); })) << "twice";
  EXPECT_FALSE(loads([](v1::BucketPage& p) {
    p.mutable_rows(0)->set_status(static_cast<v1::BucketStatus>(256 + 5));
  }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_rows(0)->clear_status(); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_rows()->SwapElements(0, 1); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) { p.mutable_marks(0)->set_bucket(5); }));
  EXPECT_FALSE(loads([](v1::BucketPage& p) {
    p.mutable_marks(0)->clear_left();
    p.mutable_marks(0)->clear_left_epoch();
  })) << "they say no more than the page does";
  BucketTable table;
  EXPECT_TRUE(table.Load(Page()));
  EXPECT_FALSE(table.Load(Page())) << "a page comes once";
}

TEST(BucketTableTest, WhatIsLoadedIsWhatWouldBeWritten) {
  Random random(3);
  const std::string good = Page().SerializeAsString();
  int loaded = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = good;
    for (std::uint64_t n = 1 + random.Below(3); n > 0; --n) {
      bytes[random.Below(bytes.size())] = static_cast<char>(random.Next());
    }
    v1::BucketPage page;
    BucketTable table;
    if (!page.ParseFromString(bytes) || !table.Load(page)) continue;
    ++loaded;
    // It stands for itself: another life of the table is the same.
    BucketTable again;
    ASSERT_TRUE(again.Load(page));
    ASSERT_EQ(again, table);
    for (auto b = table.NextKnown(0); b; b = table.NextKnown(*b + 1)) {
      ASSERT_EQ(*b / BucketTable::kPageBuckets, page.number());
    }
  }
  EXPECT_GT(loaded, 100) << "other epochs are no damage that can be seen here";
}

}  // namespace
}  // namespace etalon::bucket::testing
