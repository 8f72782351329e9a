// Store.BatchGet as concurrent `get` calls with one response.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "router/call/pager.h"

namespace etalon::router {

class BatchGetPager final : public Pager {
 public:
  static constexpr int kMaxReads = 1000;
  static constexpr std::size_t kMaxValueBytes = std::size_t{32} << 20;
  // Bounds the values that are still on their way when the call fails with TOO_LARGE.
  static constexpr std::size_t kMaxInFlight = 64;

  // Fails as ToClientCall does, and with INVALID_ARGUMENT/TOO_LARGE above kMaxReads.
  static Result<std::unique_ptr<Pager>> Create(const api::v1::BatchGetRequest& request);

  std::vector<v1::ClientRequest> TakeRequests(SteadyTime now) override;
  void OnResponse(SteadyTime now, v1::ClientResponse response) override;
  std::optional<std::string> TakeMessage() override;
  // Like any unary call, it finishes.
  void Stop(const Status&) override {}
  void Abort(const Status& why) override;
  std::size_t HeldBytes() const override { return value_bytes_; }

 private:
  BatchGetPager() = default;
  Status Accept(v1::ClientResponse response);

  std::vector<v1::ClientRequest> reads_;  // The ID of each is its index.
  std::size_t sent_ = 0;
  std::size_t answered_ = 0;
  std::size_t value_bytes_ = 0;
  api::v1::BatchGetResponse response_;
};

}  // namespace etalon::router
