#include "engine/store/rocksdb/rocksdb_survey.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "engine/store/compaction/key_sampler.h"
#include "engine/store/rocksdb/rocksdb_database.h"

namespace etalon::store {
namespace {

constexpr double kWastefulShare = 0.1;

bool Overlap(const TableInfo& a, const TableInfo& b) {
  return a.bounds.smallest <= b.bounds.largest && b.bounds.smallest <= a.bounds.largest;
}

double Ratio(std::uint64_t part, std::uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(std::max<std::uint64_t>(whole, 1));
}

// A table with deletions, and their number per record in the tables that it overlaps.
struct Deleter {
  const TableInfo* table;
  double density;
};

std::vector<Deleter> FindDeleters(const TableList& tables) {
  std::vector<Deleter> deleters;
  for (const TableInfo& table : tables) {
    if (table.deletions == 0) continue;
    std::uint64_t records = 0;
    for (const TableInfo& other : tables) records += Overlap(table, other) ? other.records : 0;
    deleters.push_back({&table, Ratio(table.deletions, records)});
  }
  return deleters;
}

// For records without samples. It assumes that single deletions are spread evenly.
double GuessDeletedShare(rocksdb::DB& db, const TableInfo& table,
                         const std::vector<Deleter>& deleters) {
  double share = 0;
  for (const Deleter& deleter : deleters) {
    if (!Overlap(table, *deleter.table)) continue;
    share += deleter.density;
    for (const DeletedRange& range : RangesOver(deleter.table->summary->deleted(), table.bounds)) {
      const rocksdb::Range part(std::max(range.begin, table.bounds.smallest),
                                std::min(range.end, table.bounds.largest));
      std::uint64_t bytes = 0;
      if (db.GetApproximateSizes(&part, 1, &bytes).ok()) share += Ratio(bytes, table.bytes);
    }
  }
  return std::min(share, 1.0);
}

double DeletedShare(rocksdb::DB& db, const TableInfo& table, const std::vector<Deleter>& deleters) {
  const auto overlaps = [&](const Deleter& deleter) { return Overlap(table, *deleter.table); };
  if (std::none_of(deleters.begin(), deleters.end(), overlaps)) return 0;
  std::vector<std::string_view> keys;
  if (table.sampled_keys) keys = KeySampler::Decode(*table.sampled_keys);
  if (keys.empty()) return GuessDeletedShare(db, table, deleters);
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  std::uint64_t deleted = 0;
  std::uint64_t unknown = 0;
  for (const std::string_view key : keys) {
    rocksdb::PinnableSlice value;
    if (key.empty()) {
      ++unknown;
    } else if (db.Get(options, db.DefaultColumnFamily(), ToSlice(key), &value).IsNotFound()) {
      ++deleted;
    }
  }
  const double guess = unknown > 0 ? GuessDeletedShare(db, table, deleters) : 0;
  return Ratio(deleted, keys.size()) + guess * Ratio(unknown, keys.size());
}

// Compacting a table's key range rewrites it and the older tables that it overlaps.
bool IsWasteful(const TableList& tables, const std::vector<double>& garbage, std::size_t index,
                std::uint64_t min_bytes) {
  double freed = 0;
  double rewritten = 0;
  for (std::size_t i = index; i < tables.size(); ++i) {
    if (!Overlap(tables[index], tables[i])) continue;
    freed += garbage[i];
    rewritten += static_cast<double>(tables[i].bytes);
  }
  return freed >= std::max(static_cast<double>(min_bytes), kWastefulShare * rewritten);
}

}  // namespace

std::optional<Survey> SurveyTables(rocksdb::DB& db, const TableList& tables,
                                   std::uint64_t min_bytes,
                                   const std::function<bool()>& cancelled) {
  const std::vector<Deleter> deleters = FindDeleters(tables);
  Survey survey;
  std::vector<double> garbage;
  for (const TableInfo& table : tables) {
    if (cancelled()) return std::nullopt;
    garbage.push_back(DeletedShare(db, table, deleters) * static_cast<double>(table.bytes));
    survey.live_bytes += table.bytes - static_cast<std::uint64_t>(garbage.back());
  }
  survey.sequence = db.GetLatestSequenceNumber();
  for (std::size_t i = 0; i < tables.size(); ++i) {
    if (garbage[i] > 0 && IsWasteful(tables, garbage, i, min_bytes)) {
      survey.wasteful.push_back(tables[i]);
    }
  }
  return survey;
}

}  // namespace etalon::store
