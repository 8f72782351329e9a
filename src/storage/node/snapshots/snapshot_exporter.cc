#include "storage/node/snapshots/snapshot_exporter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/crc32c.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {
namespace {

// The receiver may have released an export while its sender was down.
constexpr Duration kKeepUnclaimed = std::chrono::minutes(1);

Result<std::string> ReadFileChunk(Disk& disk, const std::string& path, const std::string& name,
                                  const v1::FileRange& range) {
  ETALON_ASSIGN_OR_RETURN(std::string bytes, disk.Read(path, range.offset(), range.size()));
  if (bytes.size() != range.size()) return Internal(path + " is shorter than it was");
  v1::FileSnapshotMessage message;
  message.set_name(name);
  v1::FileData& data = *message.mutable_data();
  *data.mutable_range() = range;
  data.set_crc(Crc32c(bytes));
  data.set_data(std::move(bytes));
  return SnapshotContext::PayloadOf(message);
}

}  // namespace

SnapshotExporter::SnapshotExporter(const SnapshotContext& context)
    : context_(context), random_(context.env.random.Fork()), started_at_(context.Now()) {
  for (SavedExport& saved : FindSavedExports(context_.env.disk, std::string(kStoreDir))) {
    if (!saved.complete || members_.contains(saved.id.receiver)) {
      context_.stores.Remove(saved.directory);
      continue;
    }
    Export& files = AddExport(saved.id);
    files.manifest = std::move(saved.manifest);
    files.listed = true;
  }
}

SnapshotExporter::Export& SnapshotExporter::AddExport(const ExportId& id) {
  Export& files = *(members_[id.receiver].files = std::make_unique<Export>());
  files.name = std::string(kFileSnapshotPrefix) + ToHex(id.number);
  files.generation = id.Directory();
  return files;
}

SnapshotExporter::Progress SnapshotExporter::Poll(MemberId to, consensus::Snapshot* meta) {
  Member& member = members_[to];
  if (std::exchange(member.needs_records, false)) return Progress::kNeedsRecords;
  if (auto copied = std::exchange(member.copied, std::nullopt);
      copied && LogContinues(copied->index)) {
    *meta = *std::move(copied);
    // Once it has installed the copy, the member answers a late inquiry as if it wanted another.
    member.inquired_at = SteadyTime::min();
    return Progress::kCopied;
  }
  // Raft asks with every proposal and every response of the member.
  if (member.inquired_at + context_.options.raft.tick <= context_.Now()) {
    member.inquired_at = context_.Now();
    v1::FileSnapshotMessage inquiry;
    inquiry.set_inquiry(true);
    context_.Send(to, "", std::move(inquiry));
  }
  return Progress::kPending;
}

bool SnapshotExporter::IsPolled(const Member& member) const {
  return context_.Now() < member.inquired_at + context_.stream().give_up;
}

void SnapshotExporter::OnMessage(MemberId from, const v1::FileSnapshotMessage& message) {
  if (message.has_read()) return OnRead(from, message.name(), message.read());
  const auto it = members_.find(from);
  if (it == members_.end()) return;
  Member& member = it->second;
  if (message.has_report() && IsPolled(member)) OnReport(from, message.name(), message.report());
  if (message.has_release() && member.files && member.files->name == message.name()) Drop(member);
}

// A release is sent once and may be lost, while an export holds on to replaced tables.
void SnapshotExporter::OnMemberApplied(MemberId member, LogIndex index) {
  const auto it = members_.find(member);
  // While Raft wants a snapshot, it does not know that the member has one, and needs this export.
  if (it == members_.end() || !it->second.files || IsPolled(it->second)) return;
  if (index.value() >= it->second.files->manifest.min_index()) Drop(it->second);
}

void SnapshotExporter::OnReport(MemberId from, const std::string& name,
                                const v1::FileReport& report) {
  Member& member = members_.at(from);
  if (report.state() == v1::FileReport::NO_SPACE && member.blocked.empty()) {
    context_.env.log.Warning("snapshot_blocked",
                             {{"to", ToHex(from.value())}, {"why", report.why()}});
  }
  // A member tries again now and then, which does not mean that it has space.
  if (report.state() != v1::FileReport::WANTED) member.blocked = report.why();
  switch (report.state()) {
    case v1::FileReport::WANTED:
      return OnWanted(from);
    case v1::FileReport::COPYING:
    case v1::FileReport::READY:
      return OnCopy(from, name, report);
    case v1::FileReport::NEEDS_RECORDS:
      member.needs_records = true;
      return Drop(member);
    default:
      return Drop(member);
  }
}

// The copy may come from an earlier leader. Any committed state serves if this log continues it.
void SnapshotExporter::OnCopy(MemberId from, const std::string& name,
                              const v1::FileReport& report) {
  Member& member = members_.at(from);
  const LogIndex index(report.index());
  if (member.files && member.files->name != name) Drop(member);
  if (!LogContinues(index)) return SendDiscard(from, name);
  context_.replica.raft().KeepLogFor(from, index);
  if (report.state() != v1::FileReport::READY) return;

  consensus::Snapshot copied{
      .index = index, .term = Term(report.term()), .members = {}, .name = name};
  for (const std::uint64_t id : report.voters()) copied.members.voters.emplace_back(id);
  for (const std::uint64_t id : report.learners()) copied.members.learners.emplace_back(id);
  const bool is_member = std::ranges::count(copied.members.voters, from) != 0 ||
                         std::ranges::count(copied.members.learners, from) != 0;
  if (context_.log.TermAt(index) != copied.term || !is_member) return SendDiscard(from, name);
  if (index <= context_.replica.Applied().index) member.copied = std::move(copied);
}

void SnapshotExporter::OnWanted(MemberId from) {
  Member& member = members_.at(from);
  if (!member.files) return StartExport(from);
  member.files->used_at = context_.Now();
  context_.replica.raft().KeepLogFor(from, LogIndex(member.files->manifest.min_index()));
  if (!member.files->listed) return;
  v1::FileSnapshotMessage message;
  *message.mutable_manifest() = member.files->manifest;
  context_.Send(from, member.files->name, std::move(message));
}

void SnapshotExporter::StartExport(MemberId to) {
  Member& member = members_.at(to);
  store::Store* store = context_.replica.UsableStore();
  if (store == nullptr || context_.Now() < member.retry_at) return;
  const LogIndex applied = context_.replica.Applied().index;
  Export& files = AddExport({random_.NextId(), to});
  const std::string generation = files.generation;
  files.manifest.set_min_index(applied.value());
  files.used_at = context_.Now();
  context_.replica.raft().KeepLogFor(to, applied);
  store->Export(
      context_.stores.PathOf(generation),
      tasks_.Bind([this, token = files.tasks.token(), to, generation](const Status& status) {
        if (token.canceled()) return context_.stores.Remove(generation);
        if (!status.ok()) return Fail(to, status);
        ListExport(to);
      }));
}

void SnapshotExporter::ListExport(MemberId to) {
  const std::unique_ptr<Export>& files = members_.at(to).files;
  auto listed = std::make_shared<std::pair<Status, v1::FileManifest>>(OkStatus(), files->manifest);
  context_.env.disk.readers().Run(
      ReadPriority::kBackground,
      [&disk = context_.env.disk, dir = context_.stores.PathOf(files->generation), listed] {
        listed->first = ListExportedFiles(disk, dir, &listed->second);
      },
      files->tasks.Bind([this, to, listed] {
        if (!listed->first.ok()) return Fail(to, listed->first);
        Export& exported = *members_.at(to).files;
        exported.manifest = std::move(listed->second);
        exported.listed = true;
        // If this fails, the export just does not outlive a restart.
        context_.env.disk.Submit(
            SaveManifest(context_.stores.PathOf(exported.generation), exported.manifest),
            [](const Status&) {});
        context_.env.log.Info("snapshot_exported", {{"to", ToHex(to.value())},
                                                    {"name", exported.name},
                                                    {"index", exported.manifest.min_index()}});
        OnWanted(to);
      }));
}

void SnapshotExporter::OnRead(MemberId from, const std::string& name, const v1::FileRange& range) {
  const auto it = members_.find(from);
  if (it == members_.end() || !it->second.files || it->second.files->name != name) {
    return SendDiscard(from, name);
  }
  Export& files = *it->second.files;
  if (std::cmp_greater_equal(range.file(), files.manifest.files_size()) ||
      range.size() > kMaxFileChunkBytes || files.reads == kFileChunksInFlight) {
    return;
  }
  ++files.reads;
  files.used_at = context_.Now();
  std::string path = context_.stores.PathOf(files.generation) + '/' +
                     files.manifest.files(static_cast<int>(range.file())).name();
  auto payload = std::make_shared<Result<std::string>>(std::string());
  context_.env.disk.readers().Run(
      ReadPriority::kBackground,
      [&disk = context_.env.disk, path = std::move(path), name, range, payload] {
        *payload = ReadFileChunk(disk, path, name, range);
      },
      files.tasks.Bind([this, &files, from, payload] {
        --files.reads;
        if (!payload->ok()) return Fail(from, payload->status());
        (void)context_.gate.SendToMember(from, Lane::kBulk, std::move(*payload).value());
      }));
}

// The record stream needs neither free space nor hard links, and it reports a corrupt store.
void SnapshotExporter::Fail(MemberId to, const Status& status) {
  Member& member = members_.at(to);
  if (status.code() != Code::kUnimplemented) {
    context_.env.log.Warning("snapshot_export_failed", {{"why", status.ToString()}});
  }
  const Duration base = context_.stream().retry_after;
  member.retry_at = context_.Now() + random_.Between(base, 2 * base);
  member.needs_records = true;
  Drop(member);
}

void SnapshotExporter::Drop(Member& member) {
  if (member.files) context_.stores.Remove(member.files->generation);
  member.files.reset();
}

void SnapshotExporter::SendDiscard(MemberId to, const std::string& name) {
  v1::FileSnapshotMessage message;
  message.set_discard(true);
  context_.Send(to, name, std::move(message));
}

void SnapshotExporter::OnTick(bool disk_full) {
  const Duration give_up = context_.stream().give_up;
  const Duration keep = disk_full ? give_up : std::max(give_up, context_.options.raft.keep_log_for);
  for (auto& [id, member] : members_) {
    if (!member.files) continue;
    const SteadyTime expires = member.files->used_at ? *member.files->used_at + keep
                                                     : started_at_ + std::min(keep, kKeepUnclaimed);
    if (context_.Now() >= expires || !LogContinues(LogIndex(member.files->manifest.min_index()))) {
      Drop(member);
    }
  }
  std::erase_if(members_, [this](const auto& entry) {
    return !entry.second.files && !IsPolled(entry.second);
  });
}

std::map<MemberId, std::string> SnapshotExporter::Blocked() const {
  std::map<MemberId, std::string> out;
  for (const auto& [id, member] : members_) {
    if (!member.blocked.empty() && IsPolled(member)) out.emplace(id, member.blocked);
  }
  return out;
}

}  // namespace etalon::storage
