#include "backup/archive/segment_check.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace etalon::backup {
namespace {

std::string FileNameOf(const SegmentFile& file) {
  return file.path.substr(file.path.rfind('/') + 1);
}

}  // namespace

Status SegmentChecker::ListDirectoryOf(const SegmentFile& file) {
  if (directory_.empty()) {
    ETALON_ASSIGN_OR_RETURN(const auto marks, store_.List(layout_.DamageMarks()));
    for (const ObjectInfo& mark : marks) marks_.insert(mark.name);
  }
  std::string directory = file.path.substr(0, file.path.rfind('/'));
  if (directory == directory_) return OkStatus();
  directory_ = std::move(directory);
  ETALON_ASSIGN_OR_RETURN(listed_, store_.List(directory_));
  return OkStatus();
}

Status SegmentChecker::CheckSize(const SegmentFile& file) const {
  const std::string name = FileNameOf(file);
  const auto found = std::ranges::lower_bound(listed_, name, {}, &ObjectInfo::name);
  const std::string subject = "the archive file " + file.path;
  if (found == listed_.end() || found->name != name) return DataLoss(subject + " is missing");
  if (found->size != file.info.stored_bytes())
    return DataLoss(subject + " is truncated or was altered");
  if (check_ == SegmentCheck::kContents || !marks_.contains(name)) return OkStatus();
  return DataLoss(subject + " was found damaged by `etalonctl backup verify`");
}

void SegmentChecker::SetMark(const SegmentFile& file, bool damaged) {
  if (marks_.contains(FileNameOf(file)) == damaged) return;
  const std::string mark = layout_.DamageMarks() + "/" + FileNameOf(file);
  const Status written = damaged ? store_.Put(mark, "") : store_.Delete({mark});
  if (!written.ok()) runtime_.OnWarning(written.Annotate("a mark of damage was not updated"));
}

Result<std::vector<Status>> SegmentChecker::Check(const std::vector<SegmentFile>& files) {
  std::vector<Status> faults;
  std::vector<SegmentFile> present;
  for (const SegmentFile& file : files) {
    ETALON_RETURN_IF_ERROR(ListDirectoryOf(file));
    if (Status size = CheckSize(file); !size.ok()) {
      faults.push_back(std::move(size));
    } else if (check_ == SegmentCheck::kContents) {
      present.push_back(file);
    }
  }
  if (present.empty()) return faults;
  const std::unique_ptr<Downloads> downloads = DownloadSegments(store_, present);
  for (const SegmentFile& file : present) {
    const Result<std::string> stored = downloads->Next();
    Status read =
        DecodeSegment(file, stored, [](ShardUid, v1::JournalEntry&) { return OkStatus(); });
    if (!read.ok() && read.code() != Code::kDataLoss) return read;
    // A listing shows a missing segment, and a store may have reported it by mistake.
    if (stored.status().code() != Code::kNotFound) SetMark(file, !read.ok());
    if (!read.ok()) faults.push_back(std::move(read));
  }
  return faults;
}

}  // namespace etalon::backup
