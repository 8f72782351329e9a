#include "backup/repository/states.h"

#include <algorithm>
#include <map>

#include "backup/repository/damage.h"

namespace etalon::backup {
namespace {

Result<bool> IsDamaged(ObjectStore& store, const ListedBackup& backup, const StoredFiles& marks,
                       bool read_index) {
  if (!backup.manifest.ok()) return backup.manifest.status().code() == Code::kDataLoss;
  if (!marks.found_any() && !read_index) return false;
  const Result<Index> index = ReadIndex(store, *backup.manifest);
  if (index.status().code() == Code::kDataLoss) return true;
  ETALON_RETURN_IF_ERROR(index.status());
  return UsesMarkedFile(*index, marks);
}

}  // namespace

BackupState TaggedState(const ListedBackup& backup, const std::vector<Tag>& tags,
                        std::int64_t unix_millis) {
  BackupState state;
  if (backup.manifest.ok()) state.verified_millis = backup.manifest->verified_millis;
  for (const Tag& tag : tags) {
    if (tag.backup != backup.id) continue;
    if (tag.kind == Tag::Kind::kVerified && backup.manifest.ok()) {
      state.verified_millis = std::max(state.verified_millis, tag.millis);
    }
    if (tag.Protects(unix_millis))
      (tag.kind == Tag::Kind::kHold ? state.held : state.in_use) = true;
  }
  return state;
}

Status ReadStates(ObjectStore& store, std::int64_t unix_millis, std::vector<ListedBackup>* backups,
                  bool read_indexes) {
  std::map<CollectionId, std::vector<ListedBackup*>> collections;
  for (ListedBackup& backup : *backups) collections[backup.collection].push_back(&backup);
  for (const auto& [collection, listed] : collections) {
    const Layout layout(collection);
    ETALON_ASSIGN_OR_RETURN(const std::vector<Tag> tags, ListTags(store, layout));
    ETALON_ASSIGN_OR_RETURN(const StoredFiles marks, ListDamageMarks(store, layout));
    for (ListedBackup* backup : listed) {
      backup->state = TaggedState(*backup, tags, unix_millis);
      ETALON_ASSIGN_OR_RETURN(backup->state.damaged,
                              IsDamaged(store, *backup, marks, read_indexes));
    }
  }
  return OkStatus();
}

}  // namespace etalon::backup
