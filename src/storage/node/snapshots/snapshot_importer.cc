#include "storage/node/snapshots/snapshot_importer.h"

#include <chrono>
#include <optional>
#include <utility>

#include "engine/bucket/meta_codec.h"
#include "storage/node/base/replica_files.h"
#include "storage/node/membership/member_names.h"

namespace etalon::storage {
namespace {

// The leader's store may have shrunk meanwhile.
constexpr Duration kRetryWithoutSpace = std::chrono::minutes(1);

std::string DownloadDir(const std::string& name) { return std::string(kIncomingDir) + '/' + name; }

std::vector<std::string> FileSnapshotsIn(Disk& disk, std::string_view dir) {
  std::vector<std::string> out;
  const auto names = disk.List(dir);
  if (!names.ok()) return out;
  for (const std::string& name : *names) {
    if (name.starts_with(kFileSnapshotPrefix) && name.back() == '/') {
      out.push_back(name.substr(0, name.size() - 1));
    }
  }
  return out;
}

Result<v1::StateHeader> ReadStateHeader(const store::Snapshot& snapshot) {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                          snapshot.Get(bucket::HeaderKey()));
  v1::StateHeader header;
  if (!bytes || !header.ParseFromString(*bytes)) return DataLoss("the state header is corrupt");
  return header;
}

}  // namespace

SnapshotImporter::SnapshotImporter(const SnapshotContext& context)
    : context_(context),
      remover_(context.env.disk),
      downloads_(FileSnapshotsIn(context.env.disk, kIncomingDir)),
      inquired_at_(context.Now()) {
  // A StoreSet removes leftovers only beside a current generation.
  if (context_.stores.Current() != nullptr) return;
  for (const std::string& name : FileSnapshotsIn(context_.env.disk, kStoreDir)) {
    context_.stores.Remove(name);
  }
}

void SnapshotImporter::OnMessage(MemberId from, bool from_leader, v1::FileSnapshotMessage message) {
  const bool current = !name_.empty() && message.name() == name_;
  if (message.has_data()) {
    if (current && download_) download_->OnData(std::move(*message.mutable_data()));
  } else if (message.has_discard()) {
    // A complete copy does not depend on its source any more.
    if (current && (from_leader || (download_ && from == source_))) Discard();
  } else if (from_leader && message.has_manifest()) {
    OnManifest(from, message.name(), message.manifest());
  } else if (from_leader && message.has_inquiry()) {
    leader_ = from;
    inquired_at_ = context_.Now();
    SendReport();
  }
}

void SnapshotImporter::SendReport() {
  if (report_.state() == v1::FileReport::NO_SPACE) {
    const Result<std::uint64_t> free = context_.env.disk.FreeBytes();
    if (context_.Now() >= retry_at_ || (free.ok() && *free >= needed_bytes_)) report_.Clear();
  }
  v1::FileSnapshotMessage message;
  *message.mutable_report() = report_;
  if (download_ && download_->Stalled()) message.mutable_report()->Clear();
  context_.Send(leader_, name_, std::move(message));
}

void SnapshotImporter::OnManifest(MemberId from, const std::string& name,
                                  const v1::FileManifest& manifest) {
  // The leader has missed that this copy was installed, and would offer it for ever.
  if (name == context_.stores.CurrentName()) return SendRelease(from, name);
  // An installed copy serves before it has become the current generation. A late manifest of it
  // would start the same copy again, and a discard would then remove the store in use.
  if (context_.stores.Activating()) return;
  const bool wanted =
      report_.state() == v1::FileReport::WANTED || (download_ && download_->Stalled());
  if (!wanted || name == name_ || !name.starts_with(kFileSnapshotPrefix) ||
      name.find('/') != std::string::npos || !FileDownload::IsValid(manifest)) {
    return;
  }
  Reset();
  RemoveDownloadsExcept(name);
  remover_.Cancel(DownloadDir(name));
  downloads_ = {name};
  name_ = name;
  source_ = from;
  needed_bytes_ = 0;
  copy_tasks_.CancelAll();
  report_.set_state(v1::FileReport::COPYING);
  report_.set_index(manifest.min_index());
  download_ = std::make_unique<FileDownload>(
      context_, from, name, manifest, DownloadDir(name),
      FileDownload::Outcome{.complete = [this] { OnDownloaded(); },
                            .no_space = [this](std::uint64_t bytes) { OnNoSpace(bytes); },
                            .corrupt = [this](const Status& status) { OnUnusable(status); },
                            .failed =
                                [this](const Status& status) {
                                  context_.host.Fatal(status.Annotate("receiving a snapshot"));
                                }});
}

void SnapshotImporter::OnDownloaded() {
  const std::string dir = std::exchange(download_, nullptr)->CompleteDir();
  context_.stores.AdoptFresh(
      name_, dir,
      copy_tasks_.Bind([this](const Result<store::Store*>& fresh) { OnOpened(fresh); }));
}

void SnapshotImporter::OnOpened(const Result<store::Store*>& fresh) {
  if (!fresh.ok()) return OnUnusable(fresh.status());
  auto header = std::make_shared<Result<v1::StateHeader>>(v1::StateHeader());
  context_.env.disk.readers().Run(
      ReadPriority::kBackground,
      [snapshot = (*fresh)->NewSnapshot(), header] { *header = ReadStateHeader(*snapshot); },
      copy_tasks_.Bind([this, header] { OnHeader(*header); }));
}

void SnapshotImporter::OnHeader(const Result<v1::StateHeader>& header) {
  if (!header.ok()) return OnUnusable(header.status());
  RemoveDownloadsExcept("");
  report_.set_state(v1::FileReport::READY);
  report_.set_index(header->applied_index());
  report_.set_term(header->applied_term());
  const consensus::Members members = MembersOf(header->members());
  for (const MemberId id : members.voters) report_.add_voters(id.value());
  for (const MemberId id : members.learners) report_.add_learners(id.value());
  SendReport();
}

void SnapshotImporter::OnNoSpace(std::uint64_t bytes) {
  Discard();
  needed_bytes_ = bytes;
  retry_at_ = context_.Now() + kRetryWithoutSpace;
  report_.set_state(v1::FileReport::NO_SPACE);
  report_.set_why(context_.options.replica + " needs " + std::to_string((bytes >> 20U) + 1) +
                  " MiB of free space to receive a snapshot. Grow or replace its volume");
  context_.env.log.Warning("snapshot_blocked", {{"why", report_.why()}});
}

// The sender may have another kind of store. If its files are corrupt instead, it finds that out
// itself when it reads them as records.
void SnapshotImporter::OnUnusable(const Status& status) {
  context_.env.log.Warning("snapshot_files_unusable", {{"why", status.ToString()}});
  Discard();
  report_.set_state(v1::FileReport::NEEDS_RECORDS);
}

void SnapshotImporter::OnTick(bool caught_up) {
  if (download_) download_->OnTick();
  if (caught_up) needed_bytes_ = 0;
  // A new leader may have had the missing entries after all.
  if (caught_up && context_.Now() - inquired_at_ >= context_.stream().give_up) {
    Discard();
    report_.Clear();
  }
}

void SnapshotImporter::OnInstalled() {
  needed_bytes_ = 0;
  Reset();
  RemoveDownloadsExcept("");
}

void SnapshotImporter::Discard() {
  if (!name_.empty()) {
    context_.stores.DropFresh(name_);
    Reset();
  }
  RemoveDownloadsExcept("");
}

void SnapshotImporter::SendRelease(MemberId to, const std::string& name) {
  v1::FileSnapshotMessage message;
  message.set_release(true);
  context_.Send(to, name, std::move(message));
}

void SnapshotImporter::Reset() {
  if (!name_.empty()) SendRelease(source_, name_);
  name_.clear();
  download_.reset();
  copy_tasks_.CancelAll();
  report_.Clear();
}

void SnapshotImporter::RemoveDownloadsExcept(const std::string& name) {
  for (const std::string& other : std::exchange(downloads_, {})) {
    if (other != name) remover_.Remove(DownloadDir(other));
  }
}

}  // namespace etalon::storage
