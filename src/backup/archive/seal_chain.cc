#include "backup/archive/seal_chain.h"

#include <algorithm>
#include <optional>
#include <ranges>

#include "backup/journal/cut.h"
#include "backup/repository/catalog.h"
#include "backup/repository/states.h"

namespace etalon::backup {
namespace {

Result<std::vector<std::string>> ListSubdirectories(ObjectStore& store, const std::string& parent) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> children, store.List(parent));
  std::vector<std::string> paths;
  for (const ObjectInfo& child : children) {
    if (child.is_directory) paths.push_back(parent + "/" + child.name);
  }
  return paths;
}

Status VisitDirectory(ObjectStore& store, const std::string& directory,
                      const ObjectVisitor& visit) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, store.List(directory));
  for (const ObjectInfo& object : objects) {
    if (!object.is_directory)
      ETALON_RETURN_IF_ERROR(visit({directory + "/" + object.name, object.size}));
  }
  return OkStatus();
}

ObjectVisitor SealCollector(const ArchiveLayout& layout, std::vector<ListedSeal>* seals) {
  return [&layout, seals](const ObjectInfo& object) {
    const std::optional<SealName> name =
        ParseSealName(object.name.substr(object.name.rfind('/') + 1));
    if (name && layout.PathOf(*name) == object.name) seals->push_back({*name, object.size});
    return OkStatus();
  };
}

// A cut of a history that was lost can have higher indexes than the start of a later window. Only
// the shards can tell, because the newest seal has no earlier digests.
bool IsOfLostHistory(JournalReplicas& replicas, const v1::WatchPosition& cut) {
  for (int first = 0; first < cut.cursors_size();) {
    std::vector<v1::JournalRequest> requests;
    for (; first < cut.cursors_size() && requests.size() < JournalReplicas::kConcurrency; ++first) {
      *requests.emplace_back().mutable_cursor() = cut.cursors(first);
    }
    for (const Result<v1::JournalResponse>& page : replicas.Send(requests)) {
      if (page.status().reason() == Reason::kHistoryChanged) return true;
    }
  }
  return false;
}

}  // namespace

Status ForEachArchiveFile(ObjectStore& store, const std::string& directory,
                          const ObjectVisitor& visit) {
  ETALON_ASSIGN_OR_RETURN(const auto parts, ListSubdirectories(store, directory));
  for (const std::string& part : parts) ETALON_RETURN_IF_ERROR(VisitDirectory(store, part, visit));
  return OkStatus();
}

Result<std::vector<ListedSeal>> ListSeals(ObjectStore& store, const ArchiveLayout& layout) {
  std::vector<ListedSeal> seals;
  ETALON_RETURN_IF_ERROR(ForEachArchiveFile(store, layout.Seals(), SealCollector(layout, &seals)));
  std::ranges::sort(seals, {}, &ListedSeal::name);
  return seals;
}

Result<std::vector<ListedSeal>> ListNewestSeals(ObjectStore& store, const ArchiveLayout& layout) {
  ETALON_ASSIGN_OR_RETURN(std::vector<std::string> parts,
                          ListSubdirectories(store, layout.Seals()));
  std::vector<ListedSeal> seals;
  for (; !parts.empty(); parts.pop_back()) {
    ETALON_RETURN_IF_ERROR(VisitDirectory(store, parts.back(), SealCollector(layout, &seals)));
    std::ranges::sort(seals, {}, &ListedSeal::name);
    if (!seals.empty() && seals.front().name.number < seals.back().name.number) break;
  }
  return seals;
}

std::vector<ListedSeal> ChainOf(const std::vector<ListedSeal>& seals) {
  std::vector<ListedSeal> chain;
  for (auto seal = seals.rbegin(); seal != seals.rend();) {
    chain.push_back(*seal);
    const SealName& name = seal->name;
    const auto lower = std::find_if(seal, seals.rend(), [&name](const ListedSeal& other) {
      return other.name.number < name.number;
    });
    seal = std::find_if(lower, seals.rend(), [&name](const ListedSeal& other) {
      return other.name.id == name.previous;
    });
    if (seal == seals.rend()) seal = lower;
  }
  std::ranges::reverse(chain);
  return chain;
}

bool SettlesPredecessor(const SealName& seal, const std::vector<ListedSeal>& seals) {
  const auto number = [](const ListedSeal& each) { return each.name.number; };
  const auto predecessors = std::ranges::equal_range(seals, seal.number - 1, {}, number);
  return predecessors.size() == 1 && predecessors.front().name.id == seal.previous &&
         std::ranges::binary_search(seals, seal, {}, &ListedSeal::name);
}

Result<v1::Seal> ReadSeal(ObjectStore& store, const ArchiveLayout& layout, const ListedSeal& seal) {
  const std::string path = layout.PathOf(seal.name);
  const Result<std::string> stored = store.Get(path, kMaxArchiveFileBytes);
  if (stored.status().code() != Code::kNotFound) return DecodeSeal(path, stored);
  return Unavailable(Reason::kNone,
                     store.Describe() + " lists " + path + " but does not return it");
}

Result<bool> WindowHasBase(ObjectStore& store, const Runtime& runtime, JournalReplicas& replicas,
                           std::uint64_t deployment, const v1::Seal& seal) {
  ETALON_ASSIGN_OR_RETURN(auto backups,
                          ListCollection(store, CollectionId(seal.to().collection())));
  const Cut start = Cut::Of(seal.window_from());
  std::erase_if(backups, [&](const ListedBackup& backup) {
    return !backup.manifest.ok() || backup.manifest->deployment != deployment ||
           !backup.manifest->cuts || !Cut::Of(backup.manifest->cuts->changes_from).Includes(start);
  });
  ETALON_RETURN_IF_ERROR(ReadStates(store, runtime.UnixMillis(), &backups));
  return std::any_of(backups.rbegin(), backups.rend(), [&replicas](const ListedBackup& base) {
    return !base.state.damaged && !IsOfLostHistory(replicas, base.manifest->cuts->consistent_from);
  });
}

std::int64_t CompleteMillis(const v1::Seal& seal) {
  std::uint64_t millis = seal.sealed_millis();
  for (const v1::SealedShard& shard : seal.shards())
    millis = std::min(millis, shard.asked_millis());
  return static_cast<std::int64_t>(millis);
}

}  // namespace etalon::backup
