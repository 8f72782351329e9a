#include "storage/node/applier.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace etalon::storage {

namespace {

Status OutcomeUnknown() {
  return Unavailable(
      Reason::kOutcomeUnknown,
      "leadership was lost before the outcome was known: the write may or may not be applied");
}

}  // namespace

Applier::Applier(const NodeResources& node, ReplicaContext& context, ReplicaState& replica,
                 RaftGate& gate, Checkpointer& checkpointer, ReplicaHealth& health,
                 ShardTables& tables, RaftProposer& proposer, Calls& calls, Random& random)
    : node_(node),
      parts_{context, replica, health, proposer},
      replica_(replica),
      gate_(gate),
      checkpointer_(checkpointer),
      health_(health),
      tables_(tables),
      proposer_(proposer),
      calls_(calls),
      random_(random),
      feed_(node, replica),
      sweeper_(
          ExpirySweeper::Goal::kExpiredRecords, parts_,
          [&calls](RoutingValue value) {
            return calls.functions().ExpiryFilterOf(value, UnixTime()).settled;
          },
          node.stats, node.budget),
      space_purger_(
          ExpirySweeper::Goal::kDroppedSpaces, parts_, [](RoutingValue) { return UnixTime(); },
          node.stats, node.budget) {}

Status Applier::StartEngine(store::Store& store, std::unique_ptr<bucket::StateMachine> loaded) {
  ETALON_RETURN_IF_ERROR(replica_.CheckIsOurs(*loaded));
  resharding_ = std::make_unique<Resharding>(
      transfer::Driver::Context{node_.env.clock, node_.env.core, *loaded, store,
                                node_.env.disk.readers()},
      parts_, static_cast<Resharding::Owner&>(*this), calls_.functions(), replica_.peers(),
      node_.stats, random_, node_.options.transfers, &tables_);
  replica_.SetState(store, std::move(loaded));
  journal_reads_.OnStateReplaced();
  checkpointer_.SetStore(store, replica_.State().applied_index());
  return tables_.SetStore(replica_.State(), store, resharding_->transfers());
}

bool Applier::ReadyToApply(std::span<const consensus::Entry> entries,
                           UniqueFunction<void()> resume) {
  if (tables_.order().Delay(entries, resume)) return false;
  return calls_.ReadyToApply(entries, std::move(resume));
}

Status Applier::Apply(std::span<const consensus::Entry> entries,
                      const consensus::MembersChange* change) {
  const std::uint64_t journaled = replica_.State().journal().end().bytes();
  auto outcomes = replica_.Apply(entries, change);
  if (!outcomes.ok()) {
    const Status& why = outcomes.status();
    if (why.code() == Code::kResourceExhausted) {
      health_.CheckDisk();
      return why;
    }
    if (why.reason() != Reason::kCorrupt) node_.host.Fatal(why.Annotate("applying the log"));
    return why;
  }
  for (const consensus::Entry& entry : entries) checkpointer_.OnApplied(entry.data.size());
  // The journal takes as much of the store's memory as the records do.
  checkpointer_.OnApplied(std::max(replica_.State().journal().end().bytes(), journaled) -
                          journaled);
  // A table is much cheaper to replay than entries of its size.
  checkpointer_.OnApplied(tables_.order().OnApplied(entries) / 16);
  for (bucket::EntryOutcome& outcome : *outcomes) Complete(std::move(outcome));
  calls_.OnApplied();
  gate_.link().OnApplied(replica_.State().applied_index());
  if (replica_.elected()) resharding_->OnApplied();
  feed_.Flush();
  journal_reads_.OnApplied();
  checkpointer_.BeginIfDue(replica_.State().applied_index());
  return OkStatus();
}

void Applier::Complete(bucket::EntryOutcome outcome) {
  auto pending = proposer_.Take(outcome.index);
  if (!pending) return;
  if (pending->term != outcome.term) return Lose(std::move(*pending), replica_.NotLeader());
  for (std::size_t i = 0; i < pending->calls.size(); ++i) {
    calls_.OnOutcome(std::move(pending->calls[i]), std::move(outcome.calls[i]));
  }
  if (pending->control) pending->control(outcome.control.value_or(OkStatus()));
}

void Applier::Lose(Proposals::Pending pending, const Status& status) {
  for (CallTicket& ticket : pending.calls) calls_.OnLost(std::move(ticket), status);
  if (pending.control) pending.control(status);
}

void Applier::OnLeadershipLost() {
  sweeper_.OnLeadershipLost();
  space_purger_.OnLeadershipLost();
  for (auto& [index, pending] : proposer_.TakeAll()) Lose(std::move(pending), OutcomeUnknown());
  feed_.Close(replica_.NotLeader());
}

void Applier::OnTick() {
  sweeper_.OnTick();
  space_purger_.OnTick();
  journal_reads_.OnTick();
  journal_trimmer_.OnTick();
  resharding_->MeasureBuckets();
  feed_.Flush();
}

void Applier::Send(const NodeName& to, Lane lane, v1::NodeMessage message) {
  node_.host.Send(to, lane, std::move(message));
}

// ---- bucket::Observer ---------------------------------------------------------------------------

void Applier::OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) {
  feed_.publisher().OnRow(bucket);
  calls_.OnRow(bucket, row);
  sweeper_.OnRow(bucket, row);
  space_purger_.OnRow(bucket, row);
}

void Applier::OnRebase(std::uint8_t) {
  feed_.publisher().OnRebase();
  calls_.OnRebase();
}

void Applier::OnOpened(const bucket::Outgoing& transfer) {
  if (replica_.elected()) resharding_->OnOpened(transfer);
}

void Applier::OnDataKey(std::uint32_t bucket, std::string_view store_key) {
  if (replica_.elected()) resharding_->OnDataKey(bucket, store_key);
}

void Applier::OnDataRange(std::uint32_t bucket, const store::KeyRange& range) {
  if (replica_.elected()) resharding_->OnDataRange(bucket, range);
}

void Applier::OnExpiringRecord(std::uint32_t base_bucket, UnixTime expiry) {
  sweeper_.OnExpiringRecord(base_bucket, expiry);
}

void Applier::OnTopology() {
  replica_.peers().SetTopology(replica_.State().topology(), &node_.env.net);
}

}  // namespace etalon::storage
