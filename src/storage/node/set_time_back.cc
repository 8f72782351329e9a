#include "storage/node/set_time_back.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/bucket/collection_time.h"
#include "proto/format.h"
#include "storage/node/shard.h"

namespace etalon::storage {

void SetTimeBack(Shard& shard, const v1::SetTimeBackRequest& request,
                 UniqueFunction<void(Result<v1::SetTimeBackResponse>)> done) {
  const bucket::StateMachine& state = shard.state();
  if (request.shard() != state.shard().value()) {
    return done(FailedPrecondition(
        Reason::kForeignDisk, "this replica does not belong to shard " + ToHex(request.shard())));
  }
  if (!shard.is_leader()) return done(shard.NotLeader());
  if (state.version() < kTimeCorrectionFormat) {
    return done(FailedPrecondition(Reason::kFormatTooOld,
                                   "setting the time back needs data format 7, and format " +
                                       std::to_string(StatedFormat(state.version())) +
                                       " is in force. Finish the upgrade",
                                   {.number = state.version()}));
  }
  const ShardClock& clock = shard.proposer().clock();
  const std::optional<UnixTime> time = clock.NextCollectionTime(state);
  const UnixTime wall = clock.WallBound(state.members());
  if (!time || wall == UnixTime()) return done(bucket::WaitingForClocks());
  v1::SetTimeBackResponse response;
  response.set_collection_time_millis(UnixMillis(*time));
  response.set_wall_time_millis(UnixMillis(wall));
  response.set_agreed_time_millis(UnixMillis(clock.AgreedTime(state.members())));
  if (request.dry_run()) return done(std::move(response));
  // It is logged even if it seems unnecessary, because a new leader may not have applied
  // everything.
  v1::Control control;
  control.mutable_set_time_back()->set_time_micros(UnixMicros(wall));
  shard.proposer().ProposeControl(
      std::move(control),
      [response = std::move(response), done = std::move(done)](const Status& status) mutable {
        status.ok() ? done(std::move(response)) : done(status);
      });
}

}  // namespace etalon::storage
