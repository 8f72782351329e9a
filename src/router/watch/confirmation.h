// Store.ConfirmWatch: gives each shard's leader its cursor from a consumer's token.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "router/call/pager.h"
#include "router/watch/watch_scope.h"

namespace etalon::router {

// It asks each shard once, and reports the first failure after all have responded.
class Confirmation final : public Pager {
 public:
  // Fails as WatchScope::Create does, and without a consumer or a token.
  static Result<std::unique_ptr<Pager>> Create(const api::v1::WatchRequest& request);
  // For Create.
  explicit Confirmation(WatchScope scope);

  std::vector<v1::ClientRequest> TakeRequests(SteadyTime now) override;
  void OnResponse(SteadyTime now, v1::ClientResponse response) override;
  std::optional<std::string> TakeMessage() override;
  void Stop(const Status& /*why*/) override {}
  void Abort(const Status& why) override { End(why); }
  std::size_t HeldBytes() const override { return scope_.HeldBytes(); }

 private:
  Status OnTopology(v1::WatchStepResult result);

  WatchScope scope_;
  std::vector<v1::ClientRequest> unsent_;
  std::size_t unanswered_ = 1;
  Status failure_;
};

}  // namespace etalon::router
