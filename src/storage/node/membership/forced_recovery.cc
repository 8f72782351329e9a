#include "storage/node/membership/forced_recovery.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/bucket/meta_codec.h"

namespace etalon::storage {
namespace {

bool ReadStateHeader(const store::Store& store, v1::StateHeader* header) {
  const auto bytes = store.Get(bucket::HeaderKey());
  return bytes.ok() && *bytes && header->ParseFromString(**bytes);
}

}  // namespace

void ForcedRecovery::Start(const v1::RecoverRequest& request, const Consensus& current, Done done) {
  if (ShardUid(request.shard()) != identity_.shard ||
      MemberId(request.member()) != identity_.member) {
    return done(InvalidArgument(
        "the recovery request must name this replica's shard and disk: shard " +
        ToHex(identity_.shard.value()) + ", disk " + ToHex(identity_.member.value())));
  }
  // Recovering while the other members have a quorum would create two diverging shards.
  if (!current.majority_lost.ok()) return done(current.majority_lost);
  done_ = std::move(done);
  env_.log.Warning("recover_alone", {{"term_above", request.term_above()}});
  user_.StopShard();
  const Term term(std::max(current.term.value(), request.term_above()) + kTermsAhead);
  if (const Status opened = files_.ReopenLog(); !opened.ok()) return Finish(opened);
  TakeOverLog();
  ReplaceMembers({term, MemberId(), current.commit});
}

bool ForcedRecovery::ResumeIfInterrupted() {
  const store::Store* store = files_.stores().Current();
  v1::StateHeader header;
  if (store == nullptr || !ReadStateHeader(*store, &header)) return false;
  const consensus::HardState logged = files_.log().hard_state();
  if (Term(header.recovered_term()) <= logged.term || header.members_size() != 1 ||
      MemberId(header.members(0).member()) != identity_.member) {
    return false;
  }
  done_ = [](const Status&) {};
  TakeOverLog();
  WriteHardState({Term(header.recovered_term()), MemberId(), logged.commit});
  return true;
}

void ForcedRecovery::TakeOverLog() {
  log::SegmentedLog::Callbacks callbacks;
  callbacks.ready = [] {};
  callbacks.fetched = [] {};
  callbacks.snapshot_provider = [](MemberId, LogIndex) { return std::nullopt; };
  callbacks.failed = [this](const Status& status) { user_.Fatal(status); };
  callbacks.durable = [this](std::uint64_t) {
    env_.core.Post(tasks_.Bind([this] { Finish(user_.StartShard()); }));
  };
  files_.log().SetCallbacks(std::move(callbacks));
}

void ForcedRecovery::WriteHardState(const consensus::HardState& hard_state) {
  consensus::Persist persist;
  persist.number = 1;
  persist.sync = true;
  persist.hard_state = hard_state;
  files_.log().Append(persist);
}

// Without a quorum no log entry can change the members, so this edits the stored header directly.
void ForcedRecovery::ReplaceMembers(const consensus::HardState& hard_state) {
  store::Store& store = *files_.stores().Current();
  v1::StateHeader header;
  if (!ReadStateHeader(store, &header))
    return Finish(DataLoss("the stored state header is corrupt"));
  header.set_recovered_term(hard_state.term.value());
  header.clear_members();
  v1::MemberInfo& self = *header.add_members();
  self.set_member(identity_.member.value());
  self.set_name(identity_.replica);
  store::Batch batch;
  batch.Put(bucket::HeaderKey(), header.SerializeAsString());
  if (const Status written = store.Write(std::move(batch)); !written.ok()) return Finish(written);
  store.Checkpoint(tasks_.Bind([this, hard_state](const Status& status) {
    if (!status.ok()) return Finish(status);
    WriteHardState(hard_state);
  }));
}

void ForcedRecovery::Finish(const Status& status) {
  std::exchange(done_, nullptr)(status);
  if (!status.ok()) user_.Fatal(status.Annotate("forced quorum recovery"));
}

}  // namespace etalon::storage
