#include "storage/node/admin.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/bucket/meta_codec.h"
#include "engine/bucket/request_ids.h"
#include "engine/bucket/topology_rules.h"
#include "engine/store/data_bytes.h"
#include "proto/wire.h"
#include "storage/node/alerts.h"
#include "storage/node/bucket_requests.h"
#include "storage/node/set_time_back.h"

namespace etalon::storage {

namespace {

constexpr Duration kDefaultTimeout = std::chrono::seconds(10);

std::uint64_t Millis(Duration d) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(d).count());
}

// Returns a callback that responds with its result in `field`.
template <class Response>
UniqueFunction<void(Result<Response>)> Respond(Response* (v1::AdminResponse::*field)(),
                                               Admin::Done done) {
  return [field, done = std::move(done)](Result<Response> result) mutable {
    if (!result.ok()) return done(AdminFailure(result.status()));
    v1::AdminResponse out;
    *(out.*field)() = *std::move(result);
    done(std::move(out));
  };
}

}  // namespace

v1::AdminResponse AdminFailure(const Status& status) {
  v1::AdminResponse out;
  *out.mutable_status() = ToProto(status);
  return out;
}

v1::AdminResponse AdminDone() {
  v1::AdminResponse out;
  out.mutable_done();
  return out;
}

void Admin::Handle(const v1::AdminRequest& request, Done done) {
  const Duration timeout = request.timeout_millis() == 0
                               ? kDefaultTimeout
                               : Duration(std::chrono::milliseconds(request.timeout_millis()));
  const Deadline deadline = Deadline::After(env_.clock.Now(), timeout);
  v1::Control control;
  switch (request.request_case()) {
    case v1::AdminRequest::kInfo: {
      v1::AdminResponse out;
      *out.mutable_info() = Info();
      const v1::InfoRequest& wanted = request.info();
      if (wanted.with_topology() && shard_.formed() &&
          shard_.state().topology().version() > wanted.newer_than()) {
        *out.mutable_info()->mutable_topology() = shard_.state().topology();
      }
      return done(std::move(out));
    }
    case v1::AdminRequest::kBucketsInfo:
      return BucketsInfo(request.buckets_info(), deadline, std::move(done));
    case v1::AdminRequest::kChangeMembers:
      return shard_.proposer().ChangeMembers(
          request.change_members(), [done = std::move(done)](const Status& status) mutable {
            done(status.ok() ? AdminDone() : AdminFailure(status));
          });
    case v1::AdminRequest::kTransferLeader:
      return TransferLeader(request.transfer_leader(), deadline, std::move(done));
    case v1::AdminRequest::kApplyTopology:
      return ApplyTopology(request.apply_topology(), std::move(done));
    case v1::AdminRequest::kApplySettings:
      return ApplySettings(request.apply_settings(), std::move(done));
    case v1::AdminRequest::kReleaseQuarantine:
      return Release(request.release_quarantine(), std::move(done));
    case v1::AdminRequest::kSplit:
      control.mutable_split()->set_task(request.split().task());
      control.mutable_split()->set_target(request.split().target());
      return Split(std::move(control), request.split().task(), std::move(done));
    case v1::AdminRequest::kSplitStatus:
      return done(SplitStatus(request.split_status()));
    case v1::AdminRequest::kAbortSplit:
      control.mutable_abort_split()->set_task(request.abort_split().task());
      control.mutable_abort_split()->set_why(request.abort_split().why());
      return Split(std::move(control), request.abort_split().task(), std::move(done));
    case v1::AdminRequest::kRetire:
      return Retire(std::move(done));
    case v1::AdminRequest::kPin:
      *control.mutable_pin()->mutable_buckets() = request.pin().buckets();
      control.mutable_pin()->set_level(request.pin().level());
      control.mutable_pin()->set_unpin(request.pin().unpin());
      return Change(std::move(control), std::move(done));
    case v1::AdminRequest::kSend:
      return shard_.resharding().StartMove(request.send(),
                                           [done = std::move(done)](Result<TransferId> id) mutable {
                                             if (!id.ok()) return done(AdminFailure(id.status()));
                                             v1::AdminResponse out;
                                             *out.mutable_send()->mutable_id() = ToProto(*id);
                                             done(std::move(out));
                                           });
    case v1::AdminRequest::kRebalancerState: {
      v1::AdminResponse out;
      *out.mutable_rebalancer_state() = shard_.resharding().RebalancerState();
      return done(std::move(out));
    }
    case v1::AdminRequest::kCheckpoint:
      return shard_.Checkpoint([done = std::move(done)](const Status& status) mutable {
        done(status.ok() ? AdminDone() : AdminFailure(status));
      });
    case v1::AdminRequest::kPurge:
      return shard_.purges().Handle(request.purge(),
                                    Respond(&v1::AdminResponse::mutable_purge, std::move(done)));
    case v1::AdminRequest::kChecksum:
      return Checksum(request.checksum(), deadline,
                      Respond(&v1::AdminResponse::mutable_checksum, std::move(done)));
    case v1::AdminRequest::kRaiseFormat:
      return RaiseFormat(request.raise_format().format(), std::move(done));
    case v1::AdminRequest::kSetTimeBack:
      return SetTimeBack(shard_, request.set_time_back(),
                         Respond(&v1::AdminResponse::mutable_set_time_back, std::move(done)));
    case v1::AdminRequest::kResetJournal:
      return ResetJournal(ShardUid(request.reset_journal().shard()), std::move(done));
    case v1::AdminRequest::kFunctions:
      return DescribeFunctions(request.functions(), std::move(done));
    case v1::AdminRequest::kReadIndex:
      return backup_requests_.ReadIndex(
          request.read_index(), deadline,
          Respond(&v1::AdminResponse::mutable_read_index, std::move(done)));
    case v1::AdminRequest::kSalvage:
      return shard_.salvage().source().Serve(
          request.salvage(), Respond(&v1::AdminResponse::mutable_salvage, std::move(done)));
    case v1::AdminRequest::kReadBucket:
      return backup_requests_.ReadBucket(
          request.read_bucket(), Respond(&v1::AdminResponse::mutable_read_bucket, std::move(done)));
    case v1::AdminRequest::kReadJournal:
      return shard_.journal_reads().Handle(
          request.read_journal(), Respond(&v1::AdminResponse::mutable_journal, std::move(done)));
    case v1::AdminRequest::kRestore:
      return backup_requests_.Restore(
          request.restore(), Respond(&v1::AdminResponse::mutable_restore, std::move(done)));
    case v1::AdminRequest::kVerify:
      shard_.scrubber().StartVerification();
      return done(AdminDone());
    case v1::AdminRequest::kRebuild:
    case v1::AdminRequest::kForm:
    case v1::AdminRequest::kRecover:
    case v1::AdminRequest::kIsolate:
    case v1::AdminRequest::kApplyAddresses:
    case v1::AdminRequest::REQUEST_NOT_SET:
      break;
  }
  done(AdminFailure(Status(Code::kUnimplemented, Reason::kUnknownFunction,
                           "this version does not support the request")));
}

void Admin::Checksum(const v1::ChecksumRequest& request, Deadline deadline, Checksums::Done done) {
  const std::uint64_t applied = shard_.state().applied_index().value();
  const bool behind = applied < request.at_least_index();
  if (request.marker() == 0) {
    if (behind)
      return done(Unavailable(Reason::kNone, "this replica has not applied that index yet"));
    return checksums_.Start(shard_.state().StartChecksum(), deadline, std::move(done));
  }
  if (auto found = checksums_.Poll(request.marker())) return done(*std::move(found));
  if (request.log_marker()) return LogMarker(request.marker(), std::move(done));
  if (!behind) {
    return done(NotFound(
        "this replica has no checksum for the marker: it restarted or received a snapshot, or the "
        "checksum expired or was replaced by newer ones"));
  }
  v1::ChecksumResponse waiting;
  waiting.set_pending(true);
  waiting.set_applied_index(applied);
  done(std::move(waiting));
}

void Admin::LogMarker(std::uint64_t marker, Checksums::Done done) {
  // A member that runs an older program would stop at the entry.
  if (shard_.state().version() < kResumableFormat) {
    return done(FailedPrecondition(Reason::kFormatTooOld, "a checksum marker needs data format 3",
                                   {.number = shard_.state().version()}));
  }
  v1::Control control;
  control.mutable_checksum()->set_id(marker);
  shard_.proposer().ProposeControl(
      std::move(control), [this, marker, done = std::move(done)](const Status& status) mutable {
        if (!status.ok()) return done(status);
        done(checksums_.Poll(marker).value_or(
            Unavailable(Reason::kNone, "too many checksums are running")));
      });
}

void Admin::DescribeFunctions(const v1::FunctionsRequest& request, Done done) {
  auto answer = Respond(&v1::AdminResponse::mutable_functions, std::move(done));
  if (request.restored()) return answer(shard_.state().restore_schema().functions());
  if (!request.has_check()) return answer(shard_.state().settings().functions());
  function_checks_.Check(request.check(), std::move(answer));
}

void Admin::Change(v1::Control control, Done done) {
  shard_.proposer().ProposeControl(std::move(control),
                                   [done = std::move(done)](const Status& status) mutable {
                                     done(status.ok() ? AdminDone() : AdminFailure(status));
                                   });
}

void Admin::Release(const v1::ReleaseQuarantineRequest& request, Done done) {
  if (!shard_.is_leader()) return done(AdminFailure(shard_.NotLeader()));
  Result<v1::Control> control = ReleaseEntry(shard_, request);
  if (!control.ok()) return done(AdminFailure(control.status()));
  Change(*std::move(control),
         [&shard = shard_, done = std::move(done)](v1::AdminResponse response) mutable {
           if (response.has_done()) shard.resharding().OnReleased();
           done(std::move(response));
         });
}

void Admin::Retire(Done done) {
  // Once this shard is removed, others delete their copies of transfers that it has forgotten.
  if (shard_.is_leader() && !shard_.state().retired() && shard_.state().rows().empty()) {
    const Status compared = shard_.resharding().comparison().Settled();
    if (!compared.ok()) return done(AdminFailure(compared.Annotate("it cannot retire yet")));
  }
  v1::Control control;
  control.mutable_retire();
  Change(std::move(control), std::move(done));
}

void Admin::ResetJournal(ShardUid shard, Done done) {
  if (shard != identity_.shard) {
    return done(AdminFailure(
        FailedPrecondition(Reason::kForeignDisk, "this replica belongs to another shard")));
  }
  // Without a journal, a member may run an older program that would stop at the entry.
  if (shard_.is_leader() && !shard_.state().journal().on()) {
    return done(AdminFailure(bucket::NoJournal()));
  }
  v1::Control control;
  control.mutable_reset_journal();
  Change(std::move(control), std::move(done));
}

void Admin::Split(v1::Control control, const std::string& task, Done done) {
  shard_.proposer().ProposeControl(
      std::move(control), [this, task, done = std::move(done)](const Status& status) mutable {
        if (!status.ok()) return done(AdminFailure(status));
        v1::AdminResponse out;
        const auto it = shard_.state().splits().find(task);
        if (it != shard_.state().splits().end()) *out.mutable_split() = bucket::ToProto(it->second);
        done(std::move(out));
      });
}

v1::AdminResponse Admin::SplitStatus(const v1::SplitStatusRequest& request) const {
  v1::AdminResponse out;
  auto& answer = *out.mutable_split_status();
  for (const auto& [name, task] : shard_.state().splits()) {
    if (request.task().empty() || request.task() == name)
      *answer.add_tasks() = bucket::ToProto(task);
  }
  if (!request.task().empty() && answer.tasks_size() == 0) {
    return AdminFailure(NotFound("this shard has no split task '" + request.task() + "'"));
  }
  return out;
}

void Admin::ApplyTopology(const v1::ApplyTopologyRequest& request, Done done) {
  if (!shard_.is_leader()) return done(AdminFailure(shard_.NotLeader()));
  Status check = bucket::CheckTopologyChange(shard_.state().topology(), request.topology());
  if (check.ok()) check = bucket::CheckTopologyFormat(request.topology(), shard_.state().version());
  if (check.reason() == Reason::kTopologyConflict)
    shard_.health().NoteConflict(TopologyVersion(request.topology().version()));
  if (!check.ok() || request.dry_run()) return done(check.ok() ? AdminDone() : AdminFailure(check));
  if (request.topology().version() == shard_.state().topology().version()) return done(AdminDone());
  v1::Control control;
  *control.mutable_topology() = request.topology();
  Change(std::move(control), std::move(done));
}

void Admin::ApplySettings(const v1::ApplySettingsRequest& request, Done done) {
  if (!shard_.is_leader()) return done(AdminFailure(shard_.NotLeader()));
  v1::Control control;
  *control.mutable_settings() = request.settings();
  const SettingsVersion version(request.settings().version());
  shard_.proposer().ProposeControl(
      std::move(control), [this, version, done = std::move(done)](const Status& status) mutable {
        if (status.reason() == Reason::kTopologyConflict) shard_.health().NoteConflict(version);
        done(status.ok() ? AdminDone() : AdminFailure(status));
      });
}

void Admin::RaiseFormat(std::uint32_t format, Done done) {
  if (!shard_.is_leader()) return done(AdminFailure(shard_.NotLeader()));
  if (format <= shard_.state().version()) return done(AdminDone());
  // A member that cannot apply the entry would stop, and could take the quorum with it.
  if (Status s = shard_.gate().CheckMembersSupport(format); !s.ok()) return done(AdminFailure(s));
  v1::Control control;
  control.mutable_bump()->set_version(format);
  Change(std::move(control), std::move(done));
}

void Admin::TransferLeader(const v1::TransferLeaderRequest& request, Deadline deadline, Done done) {
  if (!shard_.is_leader()) return done(AdminFailure(shard_.NotLeader()));
  std::optional<MemberId> to;
  if (!request.to().empty()) {
    to = shard_.peers().MemberOf(request.to());
    if (!to) return done(AdminFailure(NotFound("this shard has no member '" + request.to() + "'")));
    if (*to == identity_.member) return done(AdminDone());
  }
  shard_.health().HandOver(to, deadline, [done = std::move(done)](const Status& status) mutable {
    done(status.ok() ? AdminDone() : AdminFailure(status));
  });
}

void Admin::BucketsInfo(const v1::BucketsInfoRequest& request, Deadline deadline, Done done) {
  auto answer = Respond(&v1::AdminResponse::mutable_buckets_info, std::move(done));
  if (!request.linearizable()) return answer(DescribeBuckets(shard_, request));
  shard_.ReadBarrier(deadline, [&shard = shard_, request,
                                answer = std::move(answer)](const Status& status) mutable {
    if (!status.ok()) return answer(status);
    if (!shard.is_leader()) return answer(shard.NotLeader());
    answer(DescribeBuckets(shard, request));
  });
}

v1::InfoResponse Admin::Info() const {
  v1::InfoResponse out;
  out.set_replica(identity_.replica);
  out.set_member(identity_.member.value());
  out.set_collection(identity_.collection.value());
  out.set_shard(identity_.shard.value());
  out.set_formed(shard_.formed());
  out.set_uptime_millis(Millis(env_.clock.Now() - started_));
  out.set_version(ETALON_VERSION);
  out.set_max_format(shard_.options().max_format);
  const auto alerts = StorageAlerts(shard_.Facts());
  for (const auto& alert : alerts) {
    v1::Alert& a = *out.add_alerts();
    a.set_code(alert.code);
    a.set_text(alert.text);
    a.set_status(static_cast<std::uint32_t>(alert.severity));
  }
  out.set_status(static_cast<std::uint32_t>(StatusOf(alerts)));
  // Exporters show one series for each code.
  for (const AlertKind& kind : kAlertKinds) {
    if (kind.at_storage != kNotRaised) out.add_alert_codes(std::string(kind.name));
  }
  const auto raft = shard_.replica().status();
  out.set_term(raft.term.value());
  out.set_commit_index(raft.commit.value());
  out.set_last_index(log_.Last().value());
  out.set_log_bytes(log_.SizeBytes());
  out.set_leader_name(shard_.leader_name());
  if (auto free = env_.disk.FreeBytes(); free.ok()) {
    out.set_free_bytes(*free);
    out.set_capacity_bytes(env_.disk.CapacityBytes());
  }
  *out.mutable_integrity() = shard_.health().Integrity();
  *out.mutable_loop_lag_seconds() = stats_.loop_lag_seconds.ToProto();
  if (!shard_.formed()) return out;

  const auto& state = shard_.state();
  out.set_retired(state.retired());
  out.set_leader(shard_.is_leader());
  out.set_lease(shard_.is_leader() && shard_.replica().HasLease());
  out.set_applied_index(state.applied_index().value());
  out.set_checkpoint_index(shard_.checkpoint_index().value());
  out.set_level(state.level());
  out.set_modulus(state.modulus());
  *out.mutable_buckets() = state.counts();
  if (auto etalon = shard_.resharding().etalon()) out.set_etalon(*etalon);
  if (auto disbalance = shard_.resharding().disbalance()) out.set_disbalance(*disbalance);
  shard_.resharding().meter().Describe(&out);
  out.set_collection_name(state.topology().collection_name());
  out.set_topology_version(state.topology().version());
  out.set_settings_version(state.settings().version());
  for (const auto& shard : state.topology().shards()) {
    if (shard.uid() == identity_.shard.value()) out.set_shard_name(shard.name());
  }
  out.set_locked(state.locked());
  if (const auto digest = shard_.space_purger().purged_digest()) out.set_purged_digest(*digest);
  if (shard_.is_leader() && state.journal().on()) {
    *out.mutable_journal() = DescribeJournal(state, shard_.proposer().NextLogTime());
    shard_.journal_reads().DescribeArchive(out.mutable_journal());
  }
  out.set_state_version(state.version());
  if (state.refill().run() != 0) *out.mutable_refill() = state.refill();
  if (state.restore()) *out.mutable_restore() = *state.restore();
  if (!state.topology().complete()) {
    *out.mutable_restore_spaces() = state.restore_schema().spaces();
    *out.mutable_restore_ttl_spaces() = state.restore_schema().ttl_spaces();
  }
  out.set_request_ids(state.requests().weight());
  out.set_max_request_ids(shard_.options().max_request_ids);
  for (const auto& member : state.members()) {
    *out.add_members() = member;
    if (!shard_.is_leader()) continue;
    v1::MemberProgress& p = *out.add_progress();
    p.set_member(member.member());
    p.set_name(member.name());
    p.set_learner(member.learner());
    if (const auto applied = shard_.replica().AppliedBy(MemberId(member.member()))) {
      p.set_applied_index(applied->value());
    }
    if (member.member() == identity_.member.value()) {
      p.set_match_index(log_.Last().value());
      p.set_recent(true);
    } else if (auto progress = shard_.replica().GetProgress(MemberId(member.member()))) {
      p.set_match_index(progress->matched.value());
      p.set_recent(shard_.gate().liveness().Responds(MemberId(member.member()), env_.clock.Now()));
      p.set_lag_millis(
          Millis(shard_.gate().liveness().LagOf(MemberId(member.member()), env_.clock.Now())));
    }
  }
  for (auto& transfer : shard_.resharding().Transfers()) *out.add_transfers() = std::move(transfer);
  if (auto moves = shard_.resharding().Moves()) *out.mutable_moves() = *std::move(moves);
  for (const auto& [name, task] : state.splits()) *out.add_splits() = bucket::ToProto(task);
  out.set_store_bytes(store::LiveDataBytes(shard_.store()));
  out.set_functions_version(state.settings().functions().version());
  out.set_refs_ro(shard_.calls().scans().refs() +
                  shard_.calls().functions().refs().Count(/*read_only=*/true));
  out.set_refs_rw(shard_.calls().open_writes());
  out.set_lag_millis(Millis(shard_.gate().lag()));
  out.set_lag_entries(shard_.gate().lag_entries());
  for (const auto& [key, count] : stats_.calls) {
    v1::CallCounter& c = *out.add_calls();
    const auto& [function, code] = key;
    c.set_mode(IsRead(function) ? "read" : "write");
    c.set_function(std::string(FunctionName(function)));
    c.set_code(std::string(CodeName(code)));
    c.set_count(count);
  }
  *out.mutable_call_seconds() = stats_.call_seconds.ToProto();
  *out.mutable_fsync_seconds() = stats_.fsync_seconds.ToProto();
  *out.mutable_freeze_seconds() = stats_.freeze_seconds.ToProto();
  auto& gauges = *out.mutable_gauges();
  for (const auto& [name, value] : shard_.store().Gauges()) gauges[name] = value;
  gauges["unconnected_members"] = static_cast<double>(shard_.peers().UnconnectedMembers());
  gauges["background_budget"] = static_cast<double>(shard_.background_budget().rate());
  gauges["background_bytes"] = static_cast<double>(shard_.background_budget().spent_bytes());
  gauges["byte_threshold"] = balance::ByteThreshold(state.settings());
  gauges["request_result_bytes"] = static_cast<double>(state.requests().large_result_bytes());
  gauges["request_result_limit_bytes"] =
      static_cast<double>(shard_.calls().budget().ResultLimitBytes());
  // The operator compares this with what the volume could hold if it were empty.
  gauges["snapshot_needed_bytes"] = static_cast<double>(shard_.snapshots().NeededBytes());
  // A restore subtracts this from the free space before it loads anything.
  gauges["disk_reserve_bytes"] = static_cast<double>(shard_.health().disk().reserve_bytes());
  // etalonctl compares its own clock with this one before it dates, chooses or expires a backup.
  gauges["wall_clock_seconds"] = static_cast<double>(UnixMillis(env_.clock.WallNow())) / 1000;
  if (const std::optional<UnixTime> time = shard_.proposer().NextCollectionTime()) {
    gauges["clock_offset_seconds"] =
        std::chrono::duration<double>(env_.clock.WallNow() - *time).count();
  }
  gauges["unconfirmed_time_seconds"] =
      std::chrono::duration<double>(state.collection_time() - state.time().Confirmed()).count();
  for (const auto& [name, count] : stats_.counters) (*out.mutable_counters())[name] = count;
  return out;
}

}  // namespace etalon::storage
