// etalon.api.v1.Store, the typed API. It translates to the same node requests as RouterService.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "common/random.h"
#include "common/time.h"
#include "rpc/endpoint.h"
#include "rpc/methods.h"

namespace etalon::router {

struct ReplyReserve;

struct StoreServiceOptions {
  // A Batch stream gets `closing` within 10 % of this age. Zero means never.
  Duration max_stream_age = Duration::zero();
  // Of each of Scan, MapCall and BatchGet.
  std::size_t max_paged_calls = 1024;
  // Of Watch. Each stream over many keys scans the journals of all shards by itself.
  std::size_t max_watchers = 4096;
  std::size_t max_wide_watchers = 16;
  std::size_t max_watcher_bytes = std::size_t{128} << 20;
  // How long such a call waits for its client to take a message.
  Duration max_stall = std::chrono::minutes(5);
  // What all such calls may hold together.
  std::size_t max_paged_bytes = std::size_t{256} << 20;
  std::shared_ptr<ReplyReserve> reply_reserve = nullptr;
};

class StoreService final : public rpc::Service {
 public:
  StoreService(std::shared_ptr<rpc::Endpoint> endpoint, Random random,
               const StoreServiceOptions& options);

  void AddTo(rpc::Methods* methods) override;

 private:
  const std::shared_ptr<rpc::Endpoint> endpoint_;
  const StoreServiceOptions options_;
  Random random_;  // Used on the loop.
};

}  // namespace etalon::router
