// The cursor over the change feed. Nothing is sent before the first batch is read.
#pragma once

#include <memory>

#include "dispatcher.h"
#include "etalon/client.h"
#include "streaming_call.h"

namespace etalon::client::internal {

Cursor<ChangeBatch> OpenWatch(const std::shared_ptr<Dispatcher>& dispatcher,
                              api::v1::WatchRequest request, const CallOptions& options,
                              const WatchLimits& limits = {});

}  // namespace etalon::client::internal
