#include "backup/repository/catalog.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "backup/format/data_files.h"
#include "backup/format/layout.h"
#include "backup/repository/dates.h"

namespace etalon::backup {
namespace {

// A copied or renamed manifest would make a deletion remove the files of another backup.
Result<Manifest> ManifestAt(const Result<std::string>& text, CollectionId collection,
                            const std::string& id) {
  const std::string name = "the manifest " + Layout(collection).ManifestOf(id);
  Result<Manifest> manifest = text.ok() ? DecodeManifest(*text) : text.status();
  if (!manifest.ok()) return manifest.status().Annotate(name + " cannot be used");
  if (manifest->id != id || manifest->collection != collection) {
    return DataLoss(name + " was moved: it describes the backup " + manifest->id +
                    " of collection " + ToHex(manifest->collection.value()));
  }
  return manifest;
}

// Encrypted content looks like damage, but the names of the data files tell the two apart.
Result<bool> IsEncryptedBackup(ObjectStore& store, const std::string& manifest_text,
                               CollectionId collection, const std::string& id) {
  if (manifest_text.find("\"backup\"") != std::string::npos) return false;
  bool encrypted = false;
  ETALON_RETURN_IF_ERROR(
      store.ForEachObject(Layout(collection).DataOf(id), [&encrypted](const ObjectInfo& object) {
        encrypted = encrypted || IsEncryptedName(object.name);
        return OkStatus();
      }));
  return encrypted;
}

// An ID has the time to the second. A damaged manifest counts as the newest of its second.
auto AgeOrder(const ListedBackup& backup) {
  return std::tuple(backup.id.substr(0, backup.id.rfind('-')), !backup.manifest.ok(),
                    backup.manifest.ok() ? backup.manifest->started_millis : 0, backup.id);
}

}  // namespace

Result<std::vector<ListedBackup>> ListCollection(ObjectStore& store, CollectionId collection) {
  const Layout layout(collection);
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.Manifests()));
  std::vector<std::string> ids;
  std::vector<ObjectInfo> manifests;
  for (const ObjectInfo& object : objects) {
    const std::string id = IdOfObject(object.name);
    if (id.empty() || object.is_directory) continue;
    ids.push_back(id);
    manifests.push_back({layout.ManifestOf(id), std::min(object.size, kMaxManifestBytes)});
  }
  std::vector<ListedBackup> backups;
  if (ids.empty()) return backups;
  const auto downloads = store.StartDownloads(std::move(manifests));
  for (const std::string& id : ids) {
    const Result<std::string> text = downloads->Next();
    const Code code = text.status().code();
    if (code == Code::kNotFound) {
      ETALON_RETURN_IF_ERROR(ConfirmDeleted(store, layout.ManifestOf(id)));
      continue;
    }
    if (!text.ok() && code != Code::kDataLoss) return text.status();
    backups.push_back({collection, id, ManifestAt(text, collection, id)});
    if (!text.ok()) continue;
    ETALON_ASSIGN_OR_RETURN(const bool encrypted, IsEncryptedBackup(store, *text, collection, id));
    if (!encrypted) continue;
    backups.back().manifest = FailedPrecondition(
        Reason::kInvalidCfg,
        ToHex(collection.value()) +
            " has encrypted backups, but was copied without its parent directory "
            "encrypted-v1-KEYID. Pass --encryption-key FILE to learn that directory's name");
  }
  std::ranges::sort(backups, {}, AgeOrder);
  return backups;
}

Result<std::vector<CollectionId>> ListCollectionIds(ObjectStore& store) {
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(""));
  std::vector<CollectionId> ids;
  for (const ObjectInfo& object : objects) {
    const CollectionId id(FromHex(object.name));
    if (object.is_directory && ToHex(id.value()) == object.name) ids.push_back(id);
  }
  return ids;
}

Result<std::vector<ListedBackup>> ListBackups(ObjectStore& store, const std::string& source) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<CollectionId> collections, ListCollectionIds(store));
  std::vector<ListedBackup> all;
  const auto is_source = [&source](CollectionId id) { return ToHex(id.value()) == source; };
  const bool by_id = std::ranges::any_of(collections, is_source);
  for (const CollectionId collection : collections) {
    if (by_id && !is_source(collection)) continue;
    ETALON_ASSIGN_OR_RETURN(std::vector<ListedBackup> backups, ListCollection(store, collection));
    const bool named = std::ranges::any_of(backups, [&source](const ListedBackup& backup) {
      return backup.manifest.ok() && backup.manifest->collection_name == source;
    });
    if (source.empty() || by_id || named) std::ranges::move(backups, std::back_inserter(all));
  }
  if (!all.empty() && std::ranges::all_of(all, &ListedBackup::encrypted)) {
    return all.front().manifest.status().Annotate(store.Describe());
  }
  std::ranges::sort(all, {}, AgeOrder);
  return all;
}

Status ExplainNoBackup(ObjectStore& store, const Selector& selector) {
  const std::string missing =
      store.Describe() + " has no backup" + (selector.backup.empty() ? "" : " " + selector.backup) +
      (selector.source.empty() ? "" : " of the collection " + selector.source);
  ETALON_ASSIGN_OR_RETURN(const std::vector<ListedBackup> all, ListBackups(store));
  if (all.empty()) {
    ETALON_ASSIGN_OR_RETURN(const auto objects, store.List("backups"));
    const bool inside = std::ranges::any_of(
        objects, [](const ObjectInfo& object) { return !IdOfObject(object.name).empty(); });
    if (!inside) return NotFound(missing);
    return NotFound(missing +
                    ", because it is the directory of one collection. The location is the parent "
                    "of such a directory, which must be named by the collection's ID");
  }
  const ListedBackup& last = all.back();
  return NotFound(missing + ". It has others, such as " + last.id + " of the collection " +
                  (last.manifest.ok() ? last.manifest->collection_name + " with the ID " : "") +
                  ToHex(last.collection.value()) + "; see `etalonctl backup list`");
}

Result<ListedBackup> FindBackup(ObjectStore& store, Runtime& runtime, const Selector& selector) {
  if (!selector.backup.empty() && !IsBackupId(selector.backup)) {
    return InvalidArgument("a backup ID looks like 20261228-084600-1a2b3c4d");
  }
  ETALON_ASSIGN_OR_RETURN(std::vector<ListedBackup> backups, ListBackups(store, selector.source));
  CorrectOrder(runtime.UnixMillis(), &backups);
  if (!selector.backup.empty()) {
    std::erase_if(backups, [&](const ListedBackup& other) { return other.id != selector.backup; });
  }
  if (backups.empty()) return ExplainNoBackup(store, selector);
  std::set<CollectionId> collections;
  std::set<std::uint64_t> deployments;
  for (const ListedBackup& backup : backups) {
    collections.insert(backup.collection);
    if (backup.manifest.ok()) deployments.insert(backup.manifest->deployment);
  }
  if (collections.size() > 1) {
    return InvalidArgument(store.Describe() + " has matching backups of " +
                           std::to_string(collections.size()) + " collections, such as " +
                           ToHex(collections.begin()->value()) + " and " +
                           ToHex(collections.rbegin()->value()) +
                           ". Name the backup, or the ID of its collection as the source");
  }
  if (deployments.size() > 1) {
    return InvalidArgument(store.Describe() + " has backups of collection " +
                           ToHex(collections.begin()->value()) +
                           " and of a copy of it. Name the backup");
  }
  const auto newest = std::find_if(backups.rbegin(), backups.rend(), [&](const ListedBackup& one) {
    return one.id == selector.backup || !one.manifest.ok() || !one.manifest->gaps.partial();
  });
  if (newest == backups.rend()) {
    return NotFound(store.Describe() + " has only partial backups, such as " + backups.back().id +
                    ". Name the backup");
  }
  const bool redated = std::ranges::any_of(backups, [&newest](const ListedBackup& other) {
    return other.redated_millis && other.id >= newest->id;
  });
  if (redated && selector.backup.empty()) {
    runtime.OnWarning(FailedPrecondition(
        Reason::kClockSkew, DescribeWrongDates(backups) + ". The newest backup is " + newest->id));
  }
  return std::move(*newest);
}

Result<bool> IsListed(ObjectStore& store, const std::string& path) {
  const std::size_t slash = path.rfind('/');
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(path.substr(0, slash)));
  return std::ranges::find(objects, path.substr(slash + 1), &ObjectInfo::name) != objects.end();
}

Status ConfirmDeleted(ObjectStore& store, const std::string& path) {
  ETALON_ASSIGN_OR_RETURN(const bool listed, IsListed(store, path));
  if (!listed) return OkStatus();
  return Unavailable(Reason::kNone,
                     store.Describe() + " lists " + path + " but does not return it");
}

bool IsUnusable(const Status& failure) {
  return failure.code() == Code::kDataLoss || failure.reason() == Reason::kNewerFormat;
}

Result<Index> ReadIndex(ObjectStore& store, const Manifest& manifest) {
  const Layout layout(manifest.collection);
  const auto read = [&](const DataFile& file) {
    return Index::Decode(
        [&](const ByteSink& sink) { return ReadLargeFile(store, layout, file, sink); },
        manifest.bucket_count, layout.PathOf(file), manifest.gaps);
  };
  Result<Index> index = read(manifest.index);
  if (index.status().code() != Code::kDataLoss || !manifest.index_copy) return index;
  return read(*manifest.index_copy);
}

}  // namespace etalon::backup
