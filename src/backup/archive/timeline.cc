#include "backup/archive/timeline.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "backup/archive/segment_check.h"

namespace etalon::backup {
namespace {

constexpr std::size_t kMaxArchiveProblems = 10;

// Finds the seals that enclose a cut, and checks that the cut is of the history that they have.
class CutLocator {
 public:
  // While the collection is idle, many seals enclose a cut. The time selects among those, so that
  // retention can delete the earlier ones.
  CutLocator(const v1::WatchPosition& position, std::int64_t taken_millis)
      : position_(position), cut_(Cut::Of(position)), taken_millis_(taken_millis) {}

  void OnSeal(std::size_t at, std::size_t run, const v1::Seal& seal, const Cut& from,
              const Cut& to) {
    if (span_ && (!may_be_later_ || span_->last + 1 != at || run == at || !cut_.Includes(from)))
      return;
    may_be_later_ = std::cmp_less_equal(seal.sealed_millis(), taken_millis_);
    if (first_ < run) first_.reset();
    if (cut_.Includes(from)) Restart(at);
    if (!first_) return;
    for (const auto* cursors :
         {&seal.from().cursors(), &seal.ended_terms(), &seal.to().cursors()}) {
      for (const v1::JournalCursor& cursor : *cursors) Verify(cursor);
    }
    if (unverified_.empty() && to.Includes(cut_)) span_ = {*first_, at};
  }

  const std::optional<Timeline::Span>& span() const { return span_; }

 private:
  void Restart(std::size_t at) {
    first_ = at;
    for (const v1::JournalCursor& cursor : position_.cursors()) {
      const ShardUid shard(cursor.shard());
      // The archiver stops reading a retired shard, whose log still grows.
      if (cursor.has_history() && !cut_.finished.contains(shard))
        unverified_[shard] = &cursor.history();
    }
  }

  void Verify(const v1::JournalCursor& archived) {
    const auto own = unverified_.find(ShardUid(archived.shard()));
    const v1::HistoryDigest& history = archived.history();
    if (own != unverified_.end() && own->second->term() == history.term() &&
        own->second->digest() == history.digest() &&
        own->second->last_index() <= history.last_index()) {
      unverified_.erase(own);
    }
  }

  const v1::WatchPosition& position_;
  const Cut cut_;
  const std::int64_t taken_millis_;
  bool may_be_later_ = false;
  std::optional<std::size_t> first_;
  std::map<ShardUid, const v1::HistoryDigest*> unverified_;
  std::optional<Timeline::Span> span_;
};

std::unique_ptr<Downloads> DownloadSeals(ObjectStore& store, const ArchiveLayout& layout,
                                         const std::vector<ListedSeal>& seals) {
  std::vector<ObjectInfo> objects;
  objects.reserve(seals.size());
  for (const ListedSeal& seal : seals) {
    objects.push_back({layout.PathOf(seal.name), std::min(seal.size, kMaxArchiveFileBytes)});
  }
  return store.StartDownloads(std::move(objects));
}

class TimelineReader {
 public:
  TimelineReader(ObjectStore& store, Runtime& runtime, Timeline& timeline,
                 std::optional<SegmentCheck> check)
      : store_(store), runtime_(runtime), timeline_(timeline) {
    if (check) segments_.emplace(store, runtime, timeline.layout, *check);
  }

  Status Read(const std::vector<const ListedBackup*>& bases) {
    ETALON_RETURN_IF_ERROR(ReadPoints());
    for (const ListedBackup* base : bases) {
      locators_.emplace_back(base->manifest->cuts->changes_from, base->manifest->started_millis);
      locators_.emplace_back(base->manifest->cuts->consistent_from, base->manifest->started_millis);
    }
    for (const Timeline::Point& point : timeline_.points) {
      locators_.emplace_back(point.content.cut(),
                             static_cast<std::int64_t>(point.content.created_millis()));
    }
    ETALON_RETURN_IF_ERROR(ReadSeals());
    auto locator = locators_.begin();
    for (const ListedBackup* base : bases) {
      const std::optional<Timeline::Span> from = (locator++)->span();
      const std::optional<Timeline::Span> to = (locator++)->span();
      if (!from || !to || timeline_.seals[from->first].run != timeline_.seals[to->last].run)
        continue;
      timeline_.bases.push_back({*base, {from->first, to->last}});
    }
    std::ranges::stable_sort(timeline_.bases, {}, [](const auto& base) { return base.span.last; });
    for (Timeline::Point& point : timeline_.points) point.span = (locator++)->span();
    return OkStatus();
  }

 private:
  Status ReadPoints() {
    ETALON_ASSIGN_OR_RETURN(const auto objects, store_.List(timeline_.layout.Points()));
    for (const ObjectInfo& object : objects) {
      const std::string name = object.name.substr(0, object.name.rfind('.'));
      const std::string path = timeline_.layout.PointOf(name);
      if (!IsLabel(name) || !path.ends_with("/" + object.name)) continue;
      const Result<std::string> stored = store_.Get(path, kMaxArchiveFileBytes);
      if (stored.status().code() == Code::kNotFound)
        ETALON_RETURN_IF_ERROR(ConfirmDeleted(store_, path));
      Result<v1::RestorePoint> point = DecodePoint(path, stored);
      if (point.ok()) {
        timeline_.points.push_back({name, *std::move(point)});
      } else {
        ETALON_RETURN_IF_ERROR(NoteDamage(path, {point.status()}).status());
      }
    }
    return OkStatus();
  }

  Status ReadSeals() {
    ETALON_ASSIGN_OR_RETURN(const auto listed, ListSeals(store_, timeline_.layout));
    const std::vector<ListedSeal> chain = ChainOf(listed);
    if (chain.empty()) return OkStatus();
    const std::unique_ptr<Downloads> downloads = DownloadSeals(store_, timeline_.layout, chain);
    for (std::size_t i = 0; i < chain.size(); ++i) {
      ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
      const SealName& name = chain[i].name;
      const std::string path = timeline_.layout.PathOf(name);
      const Result<std::string> stored = downloads->Next();
      if (stored.status().code() == Code::kNotFound)
        ETALON_RETURN_IF_ERROR(ConfirmDeleted(store_, path));
      const Result<v1::Seal> seal = DecodeSeal(path, stored);
      ETALON_ASSIGN_OR_RETURN(const std::vector<Status> faults, FaultsOf(name, seal));
      if (i > 0 && name.previous != chain[i - 1].name.id && IsAfterBase() &&
          (!seal.ok() || seal->window() != name.id)) {
        timeline_.last_damaged_number = name.number - 1;
        ETALON_RETURN_IF_ERROR(NoteDamage(timeline_.layout.PathOf(chain[i - 1].name),
                                          {DataLoss("the seal before " + path + " is missing")})
                                   .status());
      }
      ETALON_ASSIGN_OR_RETURN(const bool damaged, NoteDamage(path, faults));
      if (damaged) timeline_.last_damaged_number = name.number;
      if (faults.empty()) Add(chain[i], *seal);
      runtime_.OnProgress(
          {.fraction = static_cast<double>(i + 1) / static_cast<double>(chain.size())});
    }
    return OkStatus();
  }

  // A late seal of a paused archiver may lie before the oldest kept one, with nothing missing.
  bool IsAfterBase() const {
    return std::ranges::any_of(locators_,
                               [](const CutLocator& each) { return each.span().has_value(); });
  }

  Result<std::vector<Status>> FaultsOf(const SealName& name, const Result<v1::Seal>& seal) {
    if (!seal.ok()) return std::vector{seal.status()};
    ArchiveSummary& summary = timeline_.summary;
    ++summary.seals;
    summary.sealed_millis = static_cast<std::int64_t>(seal->sealed_millis());
    summary.collection_name = seal->topology().collection_name();
    for (const v1::SegmentInfo& segment : seal->segments()) {
      ++summary.segments;
      summary.stored_bytes += segment.stored_bytes();
    }
    if (!segments_) return std::vector<Status>();
    return segments_->Check(SegmentsOf(timeline_.layout, name, *seal));
  }

  // Returns whether the faults are damage, which they are not if retention has deleted `path`.
  Result<bool> NoteDamage(const std::string& path, const std::vector<Status>& faults) {
    if (faults.empty()) return false;
    if (faults.front().code() != Code::kDataLoss) return faults.front();
    ETALON_ASSIGN_OR_RETURN(const bool listed, IsListed(store_, path));
    if (!listed) return false;
    ArchiveSummary& summary = timeline_.summary;
    for (const Status& fault : faults) {
      if (++summary.damaged_files <= kMaxArchiveProblems)
        summary.problems.push_back(fault.message());
    }
    return true;
  }

  void Add(const ListedSeal& listed, const v1::Seal& seal) {
    std::vector<Timeline::Step>& seals = timeline_.seals;
    const bool continues = !seals.empty() && seals.back().listed.name.id == listed.name.previous &&
                           seal.window() != listed.name.id;
    const std::size_t at = seals.size();
    seals.push_back({listed, static_cast<std::int64_t>(seal.sealed_millis()), CompleteMillis(seal),
                     continues ? seals.back().run : at});
    const Cut from = Cut::Of(seal.from());
    const Cut to = Cut::Of(seal.to());
    for (CutLocator& locator : locators_) locator.OnSeal(at, seals.back().run, seal, from, to);
  }

  ObjectStore& store_;
  Runtime& runtime_;
  Timeline& timeline_;
  std::optional<SegmentChecker> segments_;
  std::vector<CutLocator> locators_;  // Two for each base, and then one for each point.
};

}  // namespace

const Timeline::Base* Timeline::BaseFor(std::size_t seal, const Cut& cut) const {
  const auto found = std::find_if(bases.rbegin(), bases.rend(), [&](const Base& base) {
    return seals[base.span.last].run == seals[seal].run && !base.backup.state.damaged &&
           cut.Includes(Cut::Of(base.backup.manifest->cuts->consistent_from));
  });
  return found == bases.rend() ? nullptr : &*found;
}

std::vector<RecoveryWindow> Timeline::Windows() const {
  std::vector<RecoveryWindow> windows;
  std::size_t end = 0;  // Of the last run that has a window.
  for (const Base& base : bases) {
    if (base.span.last < end || base.backup.state.damaged) continue;
    const Step& first = seals[base.span.last];
    for (end = base.span.last; end < seals.size() && seals[end].run == first.run;) ++end;
    windows.push_back({first.sealed_millis,
                       std::max(first.sealed_millis, seals[end - 1].complete_millis),
                       base.backup.id});
  }
  return windows;
}

Result<Timeline> ReadTimeline(ObjectStore& store, Runtime& runtime, CollectionId collection,
                              std::uint64_t deployment, const std::vector<ListedBackup>& backups,
                              std::optional<SegmentCheck> check) {
  std::vector<const ListedBackup*> bases;
  for (const ListedBackup& backup : backups) {
    if (backup.collection == collection && backup.manifest.ok() && backup.manifest->cuts &&
        backup.manifest->deployment == deployment) {
      bases.push_back(&backup);
    }
  }
  Timeline timeline{.layout = ArchiveLayout(collection, deployment),
                    .summary = {.collection = collection, .deployment = deployment}};
  ETALON_RETURN_IF_ERROR(TimelineReader(store, runtime, timeline, check).Read(bases));
  return timeline;
}

Status ForEachSeal(ObjectStore& store, const Timeline& timeline, Timeline::Span span,
                   const std::function<Status(std::size_t, v1::Seal&)>& visit) {
  std::vector<ListedSeal> seals;
  for (std::size_t i = span.first; i <= span.last; ++i) seals.push_back(timeline.seals[i].listed);
  const std::unique_ptr<Downloads> downloads = DownloadSeals(store, timeline.layout, seals);
  for (std::size_t i = 0; i < seals.size(); ++i) {
    ETALON_ASSIGN_OR_RETURN(v1::Seal seal,
                            DecodeSeal(timeline.layout.PathOf(seals[i].name), downloads->Next()));
    ETALON_RETURN_IF_ERROR(visit(span.first + i, seal));
  }
  return OkStatus();
}

std::vector<SegmentFile> SegmentsOf(const ArchiveLayout& layout, const SealName& name,
                                    const v1::Seal& seal) {
  std::vector<SegmentFile> files;
  files.reserve(static_cast<std::size_t>(seal.segments_size()));
  for (int i = 0; i < seal.segments_size(); ++i)
    files.push_back({layout.SegmentOf(name, i), seal.segments(i)});
  return files;
}

}  // namespace etalon::backup
