#include "storage/node/membership/bootstrap.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "engine/bucket/state_machine.h"
#include "engine/consensus/base.h"

namespace etalon::storage {

void Bootstrap::Start(v1::FormRequest request, bool awaits_state, Done done) {
  auto& members = *request.mutable_members();
  std::sort(members.begin(), members.end(),
            [](const auto& a, const auto& b) { return a.member() < b.member(); });
  if (CollectionId(request.collection()) != identity_.collection ||
      ShardUid(request.shard()) != identity_.shard) {
    return done(FailedPrecondition(
        Reason::kForeignDisk, "this replica belongs to shard " + ToHex(identity_.shard.value()) +
                                  " of collection " + ToHex(identity_.collection.value()) +
                                  ", but the bootstrap request names another shard or collection"));
  }
  if (const auto stored = ReadWhole(env_.disk, kFormFile); stored.ok()) {
    if (*stored == request.SerializeAsString()) return done(OkStatus());
    return done(FailedPrecondition(
        Reason::kNonEmpty, "this replica was already bootstrapped with a different request"));
  }
  if (const Status status = CheckNew(request, awaits_state); !status.ok()) return done(status);

  running_ = true;
  request_ = std::move(request);
  done_ = std::move(done);
  env_.disk.Submit(ReplaceFile(kFormFile, request_.SerializeAsString()),
                   tasks_.Bind([this](const Status& status) { OnRequestStored(status); }));
}

Status Bootstrap::CheckNew(const v1::FormRequest& request, bool awaits_state) const {
  if (!awaits_state || !files_.log().recovered().blank)
    return FailedPrecondition(Reason::kNonEmpty,
                              "this disk already belongs to an initialized shard");
  const bool listed =
      std::any_of(request.members().begin(), request.members().end(), [&](const auto& m) {
        return m.member() == identity_.member.value() && m.name() == identity_.replica &&
               !m.learner();
      });
  if (!listed)
    return InvalidArgument(
        "the bootstrap request does not list this replica and its disk as a voter");
  const auto state = bucket::StateMachine::FormState(request);
  return state.ok() ? OkStatus() : state.status();
}

Result<bool> Bootstrap::ResumeIfInterrupted() {
  const auto stored = ReadWhole(env_.disk, kFormFile);
  if (!stored.ok()) {
    if (stored.status().code() == Code::kNotFound) return false;
    return stored.status();
  }
  const bool has_store = files_.stores().Current() != nullptr || !files_.store_damage().ok();
  if (has_store || !LogAllowsBootstrap()) return false;
  if (!request_.ParseFromString(*stored)) return DataLoss("the file FORM is corrupt");
  running_ = true;
  done_ = [this](const Status& status) {
    if (!status.ok()) user_.Fatal(status.Annotate("resuming an interrupted bootstrap"));
  };
  WriteLogBase();
  return true;
}

// A log with any other content belongs to a replica that initialized members reached first. That
// replica gets its state from their snapshot.
bool Bootstrap::LogAllowsBootstrap() const {
  const auto& recovered = files_.log().recovered();
  return recovered.blank || (recovered.snapshot && recovered.snapshot->name == kFormGeneration);
}

void Bootstrap::OnRequestStored(const Status& status) {
  if (!status.ok()) {
    Finish(status);
    // After a failed sync, nothing can be written until the next start.
    if (status.code() == Code::kDataLoss) user_.Fatal(status);
    return;
  }
  user_.StopShard();
  if (const Status opened = files_.ReopenLog(); !opened.ok()) return user_.Fatal(opened);
  if (LogAllowsBootstrap()) return WriteLogBase();
  if (const Status started = user_.StartShard(); !started.ok()) return user_.Fatal(started);
  Finish(OkStatus());
}

void Bootstrap::WriteLogBase() {
  if (!files_.log().recovered().blank) return CreateStore();
  consensus::Members members;
  for (const auto& m : request_.members())
    (m.learner() ? members.learners : members.voters).push_back(MemberId(m.member()));
  consensus::Snapshot base = consensus::FirstBase(std::move(members));
  base.name = kFormGeneration;
  const Status begun =
      consensus::WriteBase(files_.log(), base, base.term, [this](const Status& status) {
        if (!status.ok()) return user_.Fatal(status);
        // The log cannot be reopened from within its own callback.
        env_.core.Post(tasks_.Bind([this] {
          if (const Status opened = files_.ReopenLog(); !opened.ok()) return user_.Fatal(opened);
          CreateStore();
        }));
      });
  ETALON_CHECK(begun.ok(), "a blank log accepts any base");
}

void Bootstrap::CreateStore() {
  files_.stores().CreateFresh(kFormGeneration, [this](const Result<store::Store*>& fresh) {
    const Status written = fresh.ok() ? WriteInitialState(**fresh) : fresh.status();
    if (!written.ok()) return Fail(written);
    files_.stores().Activate(kFormGeneration, [this](Status status) {
      if (status.ok()) status = user_.StartShard();
      status.ok() ? Finish(status) : Fail(status);
    });
  });
}

Status Bootstrap::WriteInitialState(store::Store& store) const {
  ETALON_ASSIGN_OR_RETURN(store::Batch batch, bucket::StateMachine::FormState(request_));
  return store.Write(std::move(batch));
}

void Bootstrap::Finish(const Status& status) {
  running_ = false;
  request_ = v1::FormRequest();
  std::exchange(done_, nullptr)(status);
}

void Bootstrap::Fail(const Status& status) {
  Finish(status);
  user_.Fatal(status.Annotate("bootstrapping this replica"));
}

}  // namespace etalon::storage
