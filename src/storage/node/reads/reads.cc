#include "storage/node/reads/reads.h"

#include <memory>
#include <string>
#include <utility>

#include "engine/bucket/call_reads.h"
#include "storage/node/reads/page_read.h"

namespace etalon::storage {
namespace {

class ColdGet final : public ColdReads::Job {
 public:
  ColdGet(bucket::GetRead read, std::unique_ptr<store::Snapshot> snapshot)
      : read_(std::move(read)), snapshot_(std::move(snapshot)) {}

  void Run() override { result_ = read_.Run({*snapshot_, store::ReadMode::kBlocking}); }
  Result<std::string> TakeResult() override {
    ETALON_RETURN_IF_ERROR(result_.status());
    return result_->SerializeAsString();
  }

 private:
  const bucket::GetRead read_;
  const std::unique_ptr<store::Snapshot> snapshot_;
  Result<v1::GetResult> result_{v1::GetResult()};
};

class ColdPage final : public ColdReads::Job {
 public:
  ColdPage(PageRead read, std::unique_ptr<store::Snapshot> snapshot)
      : read_(std::move(read)), snapshot_(std::move(snapshot)) {}

  void Run() override { result_ = read_.Run({*snapshot_, store::ReadMode::kBlocking}); }
  Result<std::string> TakeResult() override { return std::move(result_); }

 private:
  const PageRead read_;
  const std::unique_ptr<store::Snapshot> snapshot_;
  Result<std::string> result_{std::string()};
};

class ColdScan final : public ColdReads::Job {
 public:
  // Only TakeResult uses `scans`, `context` and `replica`.
  ColdScan(Scans::Read read, Scans& scans, const ReplicaContext& context,
           const ReplicaView& replica)
      : read_(std::move(read)), scans_(scans), context_(context), replica_(replica) {}

  void Run() override { page_ = read_.Run(store::ReadMode::kBlocking); }
  Result<std::string> TakeResult() override {
    if (read_.id != 0 && IsStoreReplaced(page_.status())) {
      return Aborted(Reason::kScanRestarted, "the replica's store was replaced. Restart the scan");
    }
    ETALON_RETURN_IF_ERROR(page_.status());
    return scans_.Complete(read_, *std::move(page_), replica_.State(), context_.Now())
        .SerializeAsString();
  }

 private:
  const Scans::Read read_;
  Scans& scans_;
  const ReplicaContext& context_;
  const ReplicaView& replica_;
  Result<ScanPageReader::Page> page_{ScanPageReader::Page()};
};

}  // namespace

void Reads::SetExpiry(CallTicket& ticket, const v1::Call& call, SpaceId space,
                      bucket::RecordScope* scope) const {
  if (!scope->expiry.HasTtl(space)) return;
  expiry_.SetReadTime(ticket, call);
  scope->expiry = expiry_.FilterOf(ticket.value, ticket.read_time);
}

void Reads::Get(CallTicket ticket, const v1::Call& call) {
  v1::GetArgs args;
  if (!args.ParseFromString(call.args())) {
    return owner_.Finish(ticket, InvalidArgument("the arguments of 'get' cannot be parsed"), {});
  }
  const bucket::StateMachine& state = replica_.State();
  Result<bucket::GetRead> read = state.PlanGet(ticket.value, args, state.ShardingKeyOf(call));
  if (!read.ok()) return owner_.Finish(ticket, read.status(), {});
  if (state.ttl_spaces()) SetExpiry(ticket, call, *state.FindSpace(args.space()), &read->scope);
  // A get that the cache can answer must never wait for a slot.
  if (!cold_.HasSlot() || !misses_.NextSkips()) {
    const Result<v1::GetResult> result = read->Run({replica_.Store(), store::ReadMode::kCached});
    if (result.ok()) {
      misses_.RecordHit();
      return owner_.Finish(ticket, OkStatus(), result->SerializeAsString());
    }
    if (!store::IsWouldBlock(result.status())) return owner_.Finish(ticket, result.status(), {});
    misses_.RecordMiss();
  }
  if (!cold_.HasSlot()) return cold_.Wait(std::move(ticket));
  stats_.Count("cold_reads");
  cold_.Start(std::move(ticket),
              std::make_unique<ColdGet>(*std::move(read), replica_.Store().NewSnapshot()));
}

void Reads::Page(CallTicket ticket, const v1::Call& call) {
  Result<PageRead> read = PageRead::Plan(call, replica_.State());
  if (!read.ok()) return owner_.Finish(ticket, read.status(), {});
  SetExpiry(ticket, call, read->space, &read->scope);
  Result<std::string> page = read->Run({replica_.Store(), store::ReadMode::kCached});
  if (page.ok()) return owner_.Finish(ticket, OkStatus(), *std::move(page));
  if (!store::IsWouldBlock(page.status())) return owner_.Finish(ticket, page.status(), {});
  if (!cold_.HasSlot()) return cold_.Wait(std::move(ticket));
  stats_.Count("cold_reads");
  cold_.Start(std::move(ticket),
              std::make_unique<ColdPage>(*std::move(read), replica_.Store().NewSnapshot()));
}

void Reads::Scan(CallTicket ticket, const v1::Call& call, const v1::ScanArgs& args) {
  const bucket::StateMachine& state = replica_.State();
  Scans::FilterOf filter_of;
  if (state.ttl_spaces()) {
    expiry_.SetReadTime(ticket, call);
    filter_of = [this, time = ticket.read_time](RoutingValue value) {
      return expiry_.FilterOf(value, time);
    };
  }
  Result<Scans::Read> read = scans_.Plan(call, args, state, replica_.Store(), filter_of);
  if (read.ok() && args.with_origin()) {
    v1::ScanOrigin& origin = read->origin.emplace();
    origin.set_shard(state.shard().value());
    const auto& digests = read->schema->hidden_digests;
    if (digests.contains(args.space())) origin.set_hidden_spaces(digests.at(args.space()));
    for (const ShardUid peer : host_.ComparedShards()) origin.add_compared(peer.value());
  }
  if (!read.ok()) return owner_.Finish(ticket, read.status(), {});
  Result<ScanPageReader::Page> page = read->Run(store::ReadMode::kCached);
  if (page.ok()) {
    const v1::ScanResult result = scans_.Complete(*read, *std::move(page), state, context_.Now());
    return owner_.Finish(ticket, OkStatus(), result.SerializeAsString());
  }
  if (!store::IsWouldBlock(page.status())) return owner_.Finish(ticket, page.status(), {});
  if (!cold_.HasSlot()) return cold_.Wait(std::move(ticket));
  stats_.Count("cold_reads");
  cold_.Start(std::move(ticket),
              std::make_unique<ColdScan>(*std::move(read), scans_, context_, replica_));
}

void Reads::Expire(SteadyTime now) {
  scans_.Expire(now);
  cold_.Expire(now);
}

}  // namespace etalon::storage
