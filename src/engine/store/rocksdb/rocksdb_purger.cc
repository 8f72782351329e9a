#include "engine/store/rocksdb/rocksdb_purger.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <utility>

#include "engine/store/rocksdb/rocksdb_compaction.h"
#include "engine/store/rocksdb/rocksdb_full_disk.h"
#include "engine/store/rocksdb/rocksdb_metadata_copy.h"

namespace etalon::store {
namespace {

// Tables of the last level. With those above them, a part is smaller than RocksDB's own
// compactions, for which there is space unless it is low.
constexpr std::size_t kTablesPerPurgePart = kTablesPerCompaction / 2;

// The keys that one compaction covers, both included.
struct PurgePart {
  std::string first;
  std::string last;
  bool final = true;
  std::size_t tables_left = 0;  // Of the last level, from this part on.

  bool Overlaps(const TableInfo& table) const {
    return table.bounds.smallest <= last && first <= table.bounds.largest;
  }
};

// RocksDB compacts a range only down to the deepest level that has a key in it, and above the last
// level it may keep the keys of deletions. So each part includes a key of the last level.
PurgePart NextPurgePart(const TableList& tables, const std::string& begin, const std::string& end,
                        std::size_t max_tables) {
  PurgePart part{begin, std::max(begin, end)};
  const TableInfo* before = nullptr;
  const TableInfo* after = nullptr;
  std::vector<const TableInfo*> within;
  for (const TableInfo& table : tables) {
    if (end.empty()) part.last = std::max(part.last, table.bounds.largest);
    if (table.level == 0 || table.level != tables.back().level) continue;
    if (table.bounds.largest < begin) {
      before = &table;
    } else if (end.empty() || table.bounds.smallest <= end) {
      within.push_back(&table);
    } else if (after == nullptr) {
      after = &table;
    }
  }
  part.tables_left = within.size();
  if (within.size() > max_tables) {
    part.last = within[max_tables - 1]->bounds.largest;
    part.final = false;
  }
  // A bound of a table may be that of a range deletion, so the part covers a whole table.
  const TableInfo* anchor = !within.empty() ? within.front() : after != nullptr ? after : before;
  if (anchor != nullptr) {
    part.first = std::min(part.first, anchor->bounds.smallest);
    part.last = std::max(part.last, anchor->bounds.largest);
  }
  return part;
}

// The size of the tables that a compaction of the part reads. Those of level 0 take the whole next
// level with them.
std::uint64_t BytesToCompact(const TableList& tables, PurgePart part) {
  std::uint64_t bytes = 0;
  PurgePart below = part;
  int level = 0;
  for (const TableInfo& table : tables) {
    if (std::exchange(level, table.level) != table.level) part = below;
    if (!part.Overlaps(table)) continue;
    bytes += table.bytes;
    below.first = std::min(below.first, table.bounds.smallest);
    below.last = std::max(below.last, table.bounds.largest);
    if (level == 0) part = below;
  }
  return bytes;
}

int LastLevelOf(const TableList& tables) { return tables.empty() ? 0 : tables.back().level; }

}  // namespace

void Purger::Add(std::string begin, std::string end, Done done) {
  std::unique_lock lock(mutex_);
  if (requests_ == kMaxRequests) {
    lock.unlock();
    return done(rocksdb::Status::Busy("too many purges are running"));
  }
  ++requests_;
  auto job = std::find_if(queued_.begin(), queued_.end(), [&](const Job& other) {
    return other.begin == begin && other.end == end;
  });
  if (job == queued_.end()) {
    job = queued_.emplace(job);
    job->begin = job->cursor = std::move(begin);
    job->end = std::move(end);
  }
  job->sequence = db_.GetLatestSequenceNumber();
  job->callers.push_back(std::move(done));
}

bool Purger::busy() const {
  const std::lock_guard lock(mutex_);
  return requests_ != 0;
}

std::string Purger::activity() const {
  const std::lock_guard lock(mutex_);
  return requests_ != 0 && activity_.empty() ? "another compaction" : activity_;
}

void Purger::Report(const Job& job, std::string activity) {
  const std::lock_guard lock(mutex_);
  if (&job == &running_.front()) activity_ = std::move(activity);
}

void Purger::Admit() {
  const std::lock_guard lock(mutex_);
  for (auto next = queued_.begin(); next != queued_.end();) {
    const auto job = next++;
    const auto same = [&](const Job& other) {
      return other.begin == job->begin && other.end == job->end;
    };
    if (std::none_of(running_.begin(), running_.end(), same)) {
      running_.splice(running_.end(), queued_, job);
    }
  }
}

void Purger::Step() {
  Admit();
  for (auto job = running_.begin(); job != running_.end() && !catalog_.closed();) {
    const rocksdb::Status status = Advance(*job);
    if (status.ok() && job->stage != Stage::kDone) {
      ++job;
      continue;
    }
    Report(*job, "");
    {
      const std::lock_guard lock(mutex_);
      requests_ -= job->callers.size();
    }
    for (Done& done : job->callers) done(status);
    job = running_.erase(job);
  }
}

rocksdb::Status Purger::Advance(Job& job) {
  if (job.stage == Stage::kWaiting && OldestSnapshot(db_) < job.sequence) {
    Report(job, "the end of an older read, such as a scan, a backup or a snapshot for a member");
    return rocksdb::Status::OK();
  }
  rocksdb::Status status;
  if (job.stage <= Stage::kCompacting) status = CompactNextPart(job);
  if (status.ok() && job.stage == Stage::kNewManifest) status = ReplaceManifest(job);
  if (status.ok() && job.stage == Stage::kRemoving) status = AwaitOldFiles(job);
  return status;
}

rocksdb::Status Purger::CompactNextPart(Job& job) {
  job.stage = Stage::kCompacting;
  catalog_.Refresh(db_);
  low_space_.Update();
  const std::shared_ptr<const TableList> tables = catalog_.tables();
  const PurgePart part =
      NextPurgePart(*tables, job.cursor, job.end, low_space_.active() ? 1 : kTablesPerPurgePart);
  if (const std::uint64_t bytes = BytesToCompact(*tables, part);
      low_space_.active() && !low_space_.HasSpaceFor(bytes)) {
    // Small compactions move the upper levels down, after which less is left to rewrite.
    const bool shrinks = low_space_.Step([&](const TableInfo& t) { return part.Overlaps(t); });
    Report(job, shrinks
                    ? "small compactions, because the disk is nearly full"
                    : std::to_string((bytes >> 20U) + 1) + " MiB of free space to rewrite tables");
    return rocksdb::Status::OK();
  }
  Report(job, "the compaction of " + std::to_string(std::max<std::size_t>(part.tables_left, 1)) +
                  " more of its tables");
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  // The optimized mode skips new tables, although they may have moved down with their deletions.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  const rocksdb::Slice first(part.first);
  const rocksdb::Slice last(part.last);
  if (rocksdb::Status status = db_.CompactRange(options, &first, &last); !status.ok())
    return status;
  catalog_.Refresh(db_);
  // A table may have moved to a new last level without being rewritten.
  if (LastLevelOf(*catalog_.tables()) > LastLevelOf(*tables)) return rocksdb::Status::OK();
  job.cursor = part.last + '\0';
  if (!part.final) return rocksdb::Status::OK();
  job.stage = Stage::kNewManifest;
  return ReadManifestName(&job.manifest);
}

// A manifest has the first and last key of every table that was ever added to it.
rocksdb::Status Purger::ReplaceManifest(Job& job) {
  Report(job, "a new manifest");
  // On a full disk, the attempts become rarer.
  if (std::has_single_bit(++job.manifest_steps)) StartNewManifest(db_);
  std::string current;
  rocksdb::Status status = ReadManifestName(&current);
  if (!status.ok() || current == job.manifest) return status;
  job.stage = Stage::kRemoving;
  // This makes RocksDB look for obsolete files.
  if (db_.DisableFileDeletions().ok()) ResumeFileDeletions(db_);
  return ListUnusedFiles(&job.old_files);
}

rocksdb::Status Purger::AwaitOldFiles(Job& job) {
  std::set<std::string> unused;
  if (rocksdb::Status status = ListUnusedFiles(&unused); !status.ok()) return status;
  std::erase_if(job.old_files, [&](const std::string& name) { return !unused.contains(name); });
  if (job.old_files.empty()) job.stage = Stage::kDone;
  Report(job, "the end of the reads and compactions that use its old tables");
  return rocksdb::Status::OK();
}

rocksdb::Status Purger::ReadManifestName(std::string* name) const {
  rocksdb::Status status =
      rocksdb::ReadFileToString(db_.GetEnv(), db_.GetName() + "/CURRENT", name);
  if (name->ends_with('\n')) name->pop_back();
  return status;
}

rocksdb::Status Purger::ListUnusedFiles(std::set<std::string>* names) const {
  std::vector<std::string> children;
  std::string manifest;
  rocksdb::Status status = db_.GetEnv()->GetChildren(db_.GetName(), &children);
  if (status.ok()) status = ReadManifestName(&manifest);
  for (const std::string& name : children) {
    if (MetadataCopyPath(name) || IsMetadataCopy(name)) names->insert(name);
  }
  const auto keep = [names](const std::string& name) {
    names->erase(name);
    names->erase(MetadataCopyPath(name).value_or(""));
  };
  keep(manifest);
  std::vector<rocksdb::LiveFileMetaData> live;
  db_.GetLiveFilesMetaData(&live);
  for (const rocksdb::LiveFileMetaData& file : live) keep(file.relative_filename);
  return status;
}

}  // namespace etalon::store
