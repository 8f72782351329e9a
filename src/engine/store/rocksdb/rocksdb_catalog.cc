#include "engine/store/rocksdb/rocksdb_catalog.h"

#include <rocksdb/table_properties.h>

#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/store/compaction/key_sampler.h"

namespace etalon::store {
namespace {

constexpr const char* kSummaryProperty = "etalon.summary.1";
constexpr const char* kSamplesProperty = "etalon.samples.1";

class SummaryCollector final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "EtalonSummary"; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber sequence,
                             std::uint64_t /*file_size*/) override {
    if (type == rocksdb::kEntryRangeDeletion) {
      builder_.AddDeletedRange({key.ToString(), value.ToString(), sequence});
    } else {
      builder_.AddRecord({key.data(), key.size()}, key.size() + value.size());
      sampler_.Add({key.data(), key.size()}, key.size() + value.size());
    }
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->emplace(kSummaryProperty, builder_.Encode());
    if (std::string keys = sampler_.Encode(); !keys.empty()) {
      properties->emplace(kSamplesProperty, std::move(keys));
    }
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  TableSummary::Builder builder_;
  KeySampler sampler_;
};

class SummaryCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "EtalonSummary"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return std::make_unique<SummaryCollector>().release();
  }
};

// A table has no summary if version 0.1.0 wrote it, or if a compaction has just removed it.
TableSummary ReadSummary(const rocksdb::TablePropertiesCollection& all, const std::string& path,
                         const TableBounds& bounds) {
  if (const auto table = all.find(path); table != all.end()) {
    const auto& properties = table->second->user_collected_properties;
    if (const auto encoded = properties.find(kSummaryProperty); encoded != properties.end()) {
      if (auto summary = TableSummary::Decode(encoded->second, bounds)) return std::move(*summary);
    }
  }
  return TableSummary::Uniform(bounds);
}

void AddContents(const std::shared_ptr<const rocksdb::TableProperties>& properties,
                 TableInfo& table) {
  table.raw_bytes = properties->raw_key_size + properties->raw_value_size;
  table.deletions = properties->num_deletions;
  table.records = properties->num_entries - properties->num_deletions;
  const auto& own = properties->user_collected_properties;
  if (const auto keys = own.find(kSamplesProperty); keys != own.end()) {
    table.sampled_keys = {properties, &keys->second};
  }
}

}  // namespace

std::shared_ptr<TableCatalog> TableCatalog::Install(rocksdb::Options& options) {
  auto catalog = std::make_shared<TableCatalog>();
  options.listeners.push_back(catalog);
  InstallSummaries(options);
  return catalog;
}

void TableCatalog::InstallSummaries(rocksdb::Options& options) {
  options.table_properties_collector_factories.push_back(
      std::make_shared<SummaryCollectorFactory>());
}

void TableCatalog::Refresh(rocksdb::DB& db) {
  const std::lock_guard refreshing(refresh_mutex_);
  const std::shared_ptr<const TableList> previous = tables();
  std::map<std::string_view, std::shared_ptr<const TableSummary>> known;
  for (const TableInfo& table : *previous) known.emplace(table.name, table.summary);

  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  // Every table is open, so this reads no file and cannot fail.
  rocksdb::TablePropertiesCollection properties;
  db.GetPropertiesOfAllTables(&properties).PermitUncheckedError();

  auto list = std::make_shared<TableList>();
  std::uint64_t bytes = 0;
  std::uint64_t level0 = 0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    const TableBounds bounds{file.smallestkey, file.largestkey, file.largest_seqno};
    const auto found = known.find(file.name);
    list->push_back({file.name, file.level, file.size, bounds,
                     found != known.end() ? found->second
                                          : std::make_shared<const TableSummary>(ReadSummary(
                                                properties, file.db_path + file.name, bounds))});
    if (const auto table = properties.find(file.db_path + file.name); table != properties.end()) {
      AddContents(table->second, list->back());
    }
    bytes += file.size;
    level0 += file.level == 0 ? 1 : 0;
  }
  std::uint64_t debt = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &debt);
  // Sizes subtract the garbage from the tables, so both must change together.
  const ReclaimPlan plan = PlanReclaim(*list, std::numeric_limits<std::uint64_t>::max());
  garbage_bytes_ = plan.garbage_bytes - std::min(plan.garbage_bytes, plan.metadata_bytes);
  table_bytes_ = bytes;
  level0_files_ = level0;
  debt_bytes_ = debt;

  const std::lock_guard lock(mutex_);
  tables_ = std::move(list);
  changed_.notify_all();
}

std::shared_ptr<const TableList> TableCatalog::tables() const {
  const std::lock_guard lock(mutex_);
  return tables_;
}

bool TableCatalog::AwaitChange(const std::shared_ptr<const TableList>& seen,
                               std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, timeout, [&] { return closed_ || tables_ != seen; });
  return !closed_;
}

void TableCatalog::Close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  changed_.notify_all();
}

bool TableCatalog::closed() const {
  const std::lock_guard lock(mutex_);
  return closed_;
}

void TableCatalog::OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) {
  if (job.status.ok()) Refresh(*db);
}

}  // namespace etalon::store
