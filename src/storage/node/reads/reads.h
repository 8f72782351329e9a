// Executes get, page and scan. A read runs on the event loop if the cache holds all that it needs,
// and otherwise in the read pool. While nearly all gets miss the cache, most go straight to the
// pool.
//
// A read in the pool uses a snapshot of the moment at which the owner checked the call. Its result
// is therefore the one that it would have had on the loop, even if the bucket has moved since.
#pragma once

#include <cstdint>

#include "common/random.h"
#include "common/time.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/base/call_host.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/stats.h"
#include "storage/node/reads/cold_reads.h"
#include "storage/node/reads/expiry_waits.h"
#include "storage/node/reads/miss_predictor.h"
#include "storage/node/reads/scans.h"

namespace etalon::storage {

class Reads {
 public:
  // The references must outlive the instance. For `checkpoint_bytes`, see Scans.
  Reads(const ReplicaParts& parts, CallHost& host, ColdReads::Owner& owner,
        const ExpiryWaits& expiry, Stats& stats, Random random, std::uint64_t checkpoint_bytes)
      : context_(parts.context),
        replica_(parts.replica),
        host_(host),
        owner_(owner),
        expiry_(expiry),
        stats_(stats),
        scans_(random, checkpoint_bytes),
        cold_(parts, host, owner) {}

  // The owner has just checked that this replica may serve the call.
  void Get(CallTicket ticket, const v1::Call& call);
  void Page(CallTicket ticket, const v1::Call& call);
  void Scan(CallTicket ticket, const v1::Call& call, const v1::ScanArgs& args);
  // Ends the calls and the scans whose time has run out.
  void Expire(SteadyTime now);

  Scans& scans() { return scans_; }
  const Scans& scans() const { return scans_; }

 private:
  // Gives the read its time, and the scope the filter for it, if the space has a TTL.
  void SetExpiry(CallTicket& ticket, const v1::Call& call, SpaceId space,
                 bucket::RecordScope* scope) const;

  ReplicaContext& context_;
  const ReplicaView& replica_;
  CallHost& host_;
  ColdReads::Owner& owner_;
  const ExpiryWaits& expiry_;
  Stats& stats_;
  Scans scans_;
  ColdReads cold_;
  MissPredictor misses_;
};

}  // namespace etalon::storage
