#include "storage/node/journal/journal_reads.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "engine/bucket/journal_page.h"
#include "engine/bucket/restore.h"
#include "engine/bucket/time_ranges.h"
#include "proto/wire.h"

namespace etalon::storage {
namespace {

constexpr std::size_t kMaxReportBytes = 4096;

void AddWhatArchivesNeed(const bucket::StateMachine& state, const v1::JournalRequest& request,
                         v1::JournalResponse* response) {
  response->set_latest_expiry_micros(UnixMicros(state.LatestExpiry()));
  const v1::RequestFence fence = bucket::FenceOfBackup(state.time().state(), state.LatestExpiry());
  if (fence.era() != 0) *response->mutable_fence() = fence;
  if (request.kind() != v1::JournalRequest::READ) return;
  for (const v1::HistoryDigest& term : state.earlier_history().terms()) {
    if (term.term() >= request.cursor().history().term()) *response->add_ended_terms() = term;
  }
}

}  // namespace

void JournalReads::Handle(const NodeName& from, v1::JournalRequest message) {
  Add({from, std::move(message), nullptr});
}

void JournalReads::Handle(v1::JournalRequest message, Done done) {
  if (message.kind() != v1::JournalRequest::REPORT) {
    return Add({NodeName(), std::move(message), std::move(done)});
  }
  if (Status serves = CheckServes(message); !serves.ok()) return done(serves);
  if (message.archive().ByteSizeLong() > kMaxReportBytes) {
    return done(InvalidArgument("the report exceeds 4 KiB", Reason::kTooLarge));
  }
  archive_ = message.archive();
  archive_received_ = node_.Now();
  done(v1::JournalResponse());
}

void JournalReads::DescribeArchive(v1::JournalInfo* info) const {
  if (!archive_) return;
  *info->mutable_archive() = *archive_;
  info->set_archive_age_millis(static_cast<std::uint64_t>(
      std::chrono::floor<std::chrono::milliseconds>(node_.Now() - archive_received_).count()));
}

void JournalReads::Add(Request request) {
  if (requests_.size() >= kMaxRequests) {
    Send(request, ResourceExhausted("too many watchers are waiting. Back off"));
    return;
  }
  const v1::JournalRequest& message = request.message;
  if (replica_.store_is_current()) quiet_until_ = bucket::HeadOf(replica_.State());
  const Id id = ++last_id_;
  if (message.kind() == v1::JournalRequest::READ && message.filter().has_routing_value()) {
    by_value_.emplace(RoutingValue(message.filter().routing_value()), id);
  } else {
    others_.insert(id);
  }
  const Duration wait = std::chrono::milliseconds(message.wait_millis());
  request.wait_until = node_.Now() + std::min(wait, kMaxWait);
  requests_.emplace(id, std::move(request));
  Step(id);
  RunQueued();
}

Status JournalReads::CheckServes(const v1::JournalRequest& message) const {
  if (ShardUid(message.cursor().shard()) != node_.identity.shard) {
    return FailedPrecondition(Reason::kForeignDisk, "this replica belongs to another shard");
  }
  if (!replica_.store_is_current() || gate_.Diverged()) {
    return Unavailable(Reason::kStorageIsDisabled, "this replica cannot apply its shard's log");
  }
  if (replica_.State().journal().on()) return OkStatus();
  return Unavailable(Reason::kStaleTopology, "this shard has not turned its journal on");
}

void JournalReads::Step(Id id, bool may_read) {
  Request& request = requests_.at(id);
  if (Status serves = CheckServes(request.message); !serves.ok()) return Respond(id, serves);
  if (request.message.kind() == v1::JournalRequest::START) return Start(id);
  const bucket::StateMachine& state = replica_.State();
  const v1::HistoryDigest& position = request.message.cursor().history();
  if (!bucket::HasHistory(state, position)) {
    if (!IsConfirmed(id)) return;
    return Respond(id, FailedPrecondition(Reason::kHistoryChanged,
                                          "has lost changes that this watcher has passed"));
  }
  if (request.message.kind() == v1::JournalRequest::CONFIRM) return ConfirmConsumer(id);
  if (position.last_index() < state.journal().start().index()) {
    return Respond(id, FailedPrecondition(Reason::kCursorExpired,
                                          "no longer has the changes after this token"));
  }
  if (position.last_index() >= state.journal().end().index()) {
    if (request.done && request.message.wait_millis() == 0 && gate_.Staleness() <= kMaxStaleness) {
      return Respond(id, AtHead());
    }
    request.stage = Stage::kWaiting;
  } else if (full_.contains(request.from)) {
    request.stage = Stage::kBlocked;
  } else if (may_read) {
    Read(id);
  } else {
    request.stage = Stage::kQueued;
    queued_.push_back(id);
  }
}

bool JournalReads::IsConfirmed(Id id) {
  Request& request = requests_.at(id);
  if (!replica_.IsLeader()) {
    Respond(id, replica_.NotLeader());
    return false;
  }
  // A follower can apply an entry before its leader does.
  if (request.confirmed) return replica_.State().applied_index() >= *request.confirmed;
  if (std::exchange(request.stage, Stage::kConfirming) == Stage::kConfirming) return false;
  replica_.ReadBarrier(Deadline::After(node_.Now(), kTimeout),
                       tasks_.Bind([this, id](const Status& status) {
                         if (!requests_.contains(id)) return;
                         if (!status.ok()) return Respond(id, status);
                         requests_.at(id).confirmed = replica_.raft().status().commit;
                         if (requests_.at(id).stage == Stage::kConfirming) Step(id);
                       }));
  return false;
}

void JournalReads::Start(Id id) {
  const bucket::StateMachine& state = replica_.State();
  // After a forced recovery, the first entry of the term would end the new stream at once.
  if (!IsConfirmed(id) || Term(state.history().term()) != state.applied_term()) return;
  // A restore adds records without events.
  if (state.restore() && state.restore()->phase() != v1::RestoreState::DONE) {
    return Respond(id, bucket::StillRestoring());
  }
  v1::JournalResponse response = AtHead();
  const v1::JournalFilter& filter = requests_.at(id).message.filter();
  if (filter.has_routing_value()) {
    const Status owns = state.CheckRead(RoutingValue(filter.routing_value()), Epoch());
    if (!owns.ok()) return Respond(id, owns);
  } else {
    *response.mutable_arrivals() = state.journal().state().arrivals();
  }
  Respond(id, std::move(response));
}

void JournalReads::ConfirmConsumer(Id id) {
  if (!replica_.IsLeader()) return Respond(id, replica_.NotLeader());
  const v1::JournalRequest& message = requests_.at(id).message;
  v1::Control control;
  v1::ConsumerPosition& position = *control.mutable_confirm_journal();
  position.set_name(message.consumer());
  position.set_part(message.filter().part());
  position.set_parts(std::max(message.filter().parts(), 1U));
  position.set_index(message.cursor().history().last_index());
  position.set_log_time_millis(message.cursor().log_time_millis());
  if (!replica_.State().journal().IsNews(position)) return Respond(id, v1::JournalResponse());
  requests_.at(id).stage = Stage::kRunning;
  proposer_.ProposeControl(std::move(control), tasks_.Bind([this, id](const Status& status) {
    if (!requests_.contains(id)) return;
    status.ok() ? Respond(id, v1::JournalResponse()) : Respond(id, status);
  }));
}

void JournalReads::RunQueued() {
  while (running_ < kMaxRunning && !queued_.empty()) {
    const Id id = queued_.front();
    queued_.pop_front();
    if (requests_.contains(id)) Step(id, /*may_read=*/true);
  }
}

void JournalReads::Read(Id id) {
  Request& request = requests_.at(id);
  request.stage = Stage::kRunning;
  request.touched = false;
  ++running_;
  const bucket::StateMachine& state = replica_.State();
  const auto page = std::make_shared<Result<v1::JournalResponse>>(v1::JournalResponse());
  node_.env.disk.readers().Run(
      ReadPriority::kForeground,
      [page, snapshot = replica_.Store().NewSnapshot(),
       read = bucket::JournalPageRead{request.message, bucket::HeadOf(state),
                                      state.bucket_count()}] { *page = read.Run(*snapshot); },
      tasks_.Bind([this, id, page, retired = state.retired()] {
        --running_;
        if (page->ok()) (*page)->set_retired(retired && !(*page)->more());
        if (requests_.contains(id)) OnPage(id, std::move(*page));
        RunQueued();
      }));
}

void JournalReads::OnPage(Id id, Result<v1::JournalResponse> page) {
  Request& request = requests_.at(id);
  if (page.ok() && !page->entries().empty()) {
    if (Send(request, std::move(page)) != SendResult::kFull) {
      return Forget(id);
    }
    // The page is read again, because keeping it would take unbounded memory.
    full_.insert(request.from);
    request.stage = Stage::kBlocked;
    return;
  }
  // The router paces the reads of many keys. One key's would never pause under load.
  if (!page.ok() || page->more() || others_.contains(id)) {
    return Respond(id, std::move(page));
  }
  *request.message.mutable_cursor() = page->cursor();
  request.stage = Stage::kWaiting;
  if (request.touched) Step(id);
}

void JournalReads::Touch(Id id) {
  Request& request = requests_.at(id);
  request.touched = true;
  if (request.stage != Stage::kWaiting) return;
  *request.message.mutable_cursor() = quiet_until_;
  request.stage = Stage::kQueued;
  queued_.push_back(id);
}

void JournalReads::OnJournaled(RoutingValue value) {
  for (auto it = by_value_.lower_bound({value, 0}); it != by_value_.end() && it->first == value;
       ++it) {
    Touch(it->second);
  }
}

void JournalReads::OnMarker(const v1::JournalMarker& marker) {
  const std::uint32_t bucket_count = replica_.State().bucket_count();
  for (const auto& [value, id] : by_value_) {
    if (bucket::Concerns(marker, requests_.at(id).message.filter(), bucket_count)) Touch(id);
  }
}

void JournalReads::OnApplied() {
  if (requests_.empty()) return;
  const bucket::StateMachine& state = replica_.State();
  const bucket::ChangeJournal& journal = state.journal();
  // A journal that was turned off and on again has no entries for what happened in between.
  const bool has_gap =
      !journal.on() || journal.start().index() > quiet_until_.history().last_index();
  if (has_gap) OnMarker({});
  if (has_gap || journal.end().index() > quiet_until_.history().last_index()) {
    for (const Id id : others_) Touch(id);
  }
  quiet_until_ = bucket::HeadOf(state);
  RunQueued();
}

void JournalReads::OnTick() {
  full_.clear();
  if (requests_.empty()) return;
  const SteadyTime now = node_.Now();
  const bool stale = gate_.Staleness() > kMaxStaleness;
  std::vector<Id> due;
  for (const auto& [id, request] : requests_) {
    const bool waits = request.stage == Stage::kWaiting;
    if (request.stage == Stage::kConfirming || request.stage == Stage::kBlocked ||
        (waits && stale) || now >= request.wait_until + (waits ? Duration::zero() : kTimeout)) {
      due.push_back(id);
    }
  }
  for (const Id id : due) {
    const Request& request = requests_.at(id);
    if (Status serves = CheckServes(request.message); !serves.ok()) {
      Respond(id, std::move(serves));
    } else if (request.stage == Stage::kWaiting && stale) {
      Respond(id, Unavailable(Reason::kMissingMaster, "this replica is not following a leader"));
    } else if (request.stage == Stage::kWaiting) {
      Respond(id, AtHead());
    } else if (now >= request.wait_until + kTimeout) {
      Respond(id, DeadlineExceeded("the request for the journal has timed out"));
    } else {
      Step(id);
    }
  }
  std::erase_if(queued_, [this](Id id) { return !requests_.contains(id); });
  RunQueued();
}

void JournalReads::OnStateReplaced() {
  while (!requests_.empty()) {
    Respond(requests_.begin()->first, Unavailable(Reason::kNone, "the store has been replaced"));
  }
}

v1::JournalResponse JournalReads::AtHead() const {
  v1::JournalResponse response;
  *response.mutable_cursor() = bucket::HeadOf(replica_.State());
  response.set_retired(replica_.State().retired());
  return response;
}

void JournalReads::Respond(Id id, Result<v1::JournalResponse> result) {
  Send(requests_.at(id), std::move(result));
  Forget(id);
}

void JournalReads::Forget(Id id) {
  by_value_.erase({RoutingValue(requests_.at(id).message.filter().routing_value()), id});
  others_.erase(id);
  requests_.erase(id);
}

SendResult JournalReads::Send(Request& request, Result<v1::JournalResponse> result) const {
  if (request.done && !result.ok()) {
    request.done(std::move(result));
    return SendResult::kQueued;
  }
  v1::NodeMessage message;
  v1::JournalResponse& response = *message.mutable_journal_response();
  if (result.ok()) {
    response = *std::move(result);
  } else {
    *response.mutable_status() = ToProto(result.status());
  }
  response.set_id(request.message.id());
  response.set_term(replica_.term().value());
  response.set_topology_version(replica_.State().topology().version());
  if (request.done) {
    AddWhatArchivesNeed(replica_.State(), request.message, &response);
    request.done(std::move(response));
    return SendResult::kQueued;
  }
  message.set_collection(node_.identity.collection.value());
  return node_.env.net.Send(request.from, Lane::kControl, Serialize(message));
}

}  // namespace etalon::storage
