// The paths of a collection's objects (docs/reference/backup-format.md).
#pragma once

#include <string>

#include "backup/format/manifest.h"
#include "common/ids.h"

namespace etalon::backup {

class Layout {
 public:
  explicit Layout(CollectionId collection) : root_(ToHex(collection.value())) {}

  std::string Manifests() const { return root_ + "/backups"; }
  std::string ManifestOf(const std::string& id) const { return Manifests() + "/" + id + ".json"; }
  std::string Claims() const { return root_ + "/running"; }
  std::string ClaimOf(const std::string& id) const { return Claims() + "/" + id + ".json"; }
  std::string Tags() const { return root_ + "/tags"; }
  std::string Data() const { return root_ + (marks_ ? "/damaged" : "/data"); }
  std::string DataOf(const std::string& id) const { return Data() + "/" + id; }
  std::string Suffix() const { return marks_ ? ".txt" : ".zst"; }
  std::string PathOf(const DataFile& file) const {
    return DataOf(file.backup) + "/" + file.sha256 + Suffix();
  }

  // The marks of damaged files are in a tree of the same shape as the files.
  Layout DamageMarks() const {
    Layout marks = *this;
    marks.marks_ = true;
    return marks;
  }

 private:
  std::string root_;
  bool marks_ = false;
};

// The backup ID in the name of a manifest or claim. Empty if the name is not one of ours.
inline std::string IdOfObject(const std::string& name) {
  const std::string id = name.ends_with(".json") ? name.substr(0, name.size() - 5) : "";
  return IsBackupId(id) ? id : "";
}

}  // namespace etalon::backup
