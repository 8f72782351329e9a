// Serves Admin.SetTimeBack (docs/internals/time.md). Core executor only.
#pragma once

#include "common/status.h"
#include "common/unique_function.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::storage {

class Shard;

// The new time comes from the clocks that the leader knows when it logs the command, never from
// the request. A request that is repeated or delayed therefore does no harm.
void SetTimeBack(Shard& shard, const v1::SetTimeBackRequest& request,
                 UniqueFunction<void(Result<v1::SetTimeBackResponse>)> done);

}  // namespace etalon::storage
