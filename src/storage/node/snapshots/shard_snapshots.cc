#include "storage/node/snapshots/shard_snapshots.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "env/task_scope.h"
#include "proto/format.h"
#include "storage/node/snapshots/snapshot_io.h"

namespace etalon::storage {
namespace {

// The stream for a snapshot whose files the receiver already has. Its one chunk is no valid record,
// so a receiver that was rolled back meanwhile rejects it instead of installing an empty store.
class CopiedSource final : public consensus::SnapshotSource {
 public:
  Result<std::optional<std::string>> NextChunk(std::size_t /*max_bytes*/) override {
    return std::exchange(chunk_, std::nullopt);
  }

 private:
  std::optional<std::string> chunk_ = "files";
};

// The other end. If Raft gives up, the copy stays for the next offer.
class CopiedSink final : public consensus::SnapshotSink {
 public:
  Status Add(std::string_view /*chunk*/) override { return OkStatus(); }
  // LoadingSink makes this asynchronous, as Raft expects.
  void Finish(UniqueFunction<void(Status)> done) override { done(OkStatus()); }
  void GiveUp() override {}
};

using State = std::unique_ptr<bucket::StateMachine>;

// Finishes another sink, and then loads the fresh generation's state machine in the read pool.
class LoadingSink final : public consensus::SnapshotSink {
 public:
  LoadingSink(const SnapshotContext& context, std::unique_ptr<SnapshotSink> sink,
              std::shared_ptr<State> state)
      : context_(context), sink_(std::move(sink)), state_(std::move(state)) {}

  Status Add(std::string_view chunk) override { return sink_->Add(chunk); }
  void Finish(UniqueFunction<void(Status)> done) override {
    sink_->Finish([this, done = std::move(done)](const Status& status) mutable {
      if (!status.ok()) return done(status);
      Load(std::move(done));
    });
  }
  void GiveUp() override { sink_->GiveUp(); }

 private:
  void Load(UniqueFunction<void(Status)> done) {
    store::Store& store = *context_.stores.Fresh();
    auto loaded = std::make_shared<Result<State>>(State());
    context_.env.disk.readers().Run(
        ReadPriority::kBackground,
        [&store, snapshot = store.NewSnapshot(), &observer = context_.observer, loaded] {
          *loaded = bucket::StateMachine::Load(store, *snapshot, observer);
        },
        tasks_.Bind([this, loaded, done = std::move(done)]() mutable {
          if (!loaded->ok()) {
            return context_.host.Fatal(loaded->status().Annotate("loading a received snapshot"));
          }
          *state_ = std::move(*loaded).value();
          done(OkStatus());
        }));
  }

  const SnapshotContext context_;
  const std::unique_ptr<SnapshotSink> sink_;
  const std::shared_ptr<State> state_;
  TaskScope tasks_;
};

}  // namespace

std::unique_ptr<consensus::SnapshotSource> ShardSnapshots::StartSnapshot(
    MemberId to, bool tables_visible, consensus::Snapshot* meta) {
  const store::Store* store = context_.replica.UsableStore();
  // The copy of a damaged store would fail again and again, each time after much work.
  if (store == nullptr || !store->Damage().ok()) return nullptr;
  const PeerLiveness::Report* report = context_.gate.liveness().Find(to);
  const std::uint32_t peer_max_format = report == nullptr ? kFirstFormat : report->max_format;
  // File snapshots came with the programs that support this format, but do not depend on it.
  if (std::min(peer_max_format, context_.options.max_format) >= kResumableFormat) {
    const SnapshotExporter::Progress progress = exporter_.Poll(to, meta);
    if (progress == SnapshotExporter::Progress::kPending) return nullptr;
    if (progress == SnapshotExporter::Progress::kCopied) return std::make_unique<CopiedSource>();
  }
  if (!tables_visible) return nullptr;
  consensus::AppliedState applied = context_.replica.Applied();
  meta->index = applied.index;
  meta->term = applied.term;
  meta->members = std::move(applied.members);
  return ReadAhead(MakeSnapshotSource(store->NewSnapshot()), context_.env.disk.readers());
}

std::unique_ptr<consensus::SnapshotSink> ShardSnapshots::StartRestore(
    const consensus::Snapshot& meta) {
  if (meta.name == context_.stores.CurrentName() || context_.stores.Activating()) return nullptr;
  std::unique_ptr<consensus::SnapshotSink> sink;
  if (importer_.IsReady(meta.name)) {
    sink = std::make_unique<CopiedSink>();
  } else {
    if (meta.name.starts_with(kFileSnapshotPrefix)) return nullptr;
    importer_.Discard();
    sink = MakeSnapshotSink(context_.stores, meta.name, [this](const Status& status) {
      context_.host.Fatal(status.Annotate("receiving a snapshot"));
    });
  }
  auto state = std::make_shared<State>();
  restoring_ = state;
  return std::make_unique<LoadingSink>(context_, std::move(sink), std::move(state));
}

State ShardSnapshots::OnRestored() {
  importer_.OnInstalled();
  return std::move(*restoring_.lock());
}

void ShardSnapshots::OnPayload(MemberId from, bool from_leader, std::string_view payload) {
  if (!payload.starts_with(consensus::Replica::kOwnerPayload)) return;
  payload.remove_prefix(1);
  v1::FileSnapshotMessage message;
  if (!message.ParseFromArray(payload.data(), static_cast<int>(payload.size()))) return;
  exporter_.OnMessage(from, message);
  if (restoring_.expired()) importer_.OnMessage(from, from_leader, std::move(message));
}

void ShardSnapshots::OnTick(bool caught_up, bool disk_full) {
  exporter_.OnTick(disk_full);
  if (restoring_.expired()) importer_.OnTick(caught_up);
}

std::string ShardSnapshots::Blocked() const {
  std::string out;
  for (const auto& [member, why] : exporter_.Blocked()) out += (out.empty() ? "" : "; ") + why;
  return out;
}

}  // namespace etalon::storage
