// Store.Batch: translates each BatchRequest into one frame of calls for the node, and its replies
// into responses.
#pragma once

#include <grpcpp/alarm.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/time.h"
#include "etalon/api/v1/store.pb.h"
#include "router/service/call_stream.h"

namespace etalon::router {

// An invalid or denied request fails alone.
class BatchStream final : public CallStream {
 public:
  // At `max_age`, unless it is zero, the client is asked to replace the stream.
  static void Start(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
                    std::shared_ptr<ReplyReserve> reserve, Duration max_age);
  // For Start.
  BatchStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
              std::shared_ptr<ReplyReserve> reserve);

  bool Retries() const override { return true; }

 private:
  // A call in flight. The node knows it by its index, because a client's IDs may repeat.
  struct Slot {
    std::uint64_t id = 0;
    api::v1::Request::CallCase kind = api::v1::Request::CALL_NOT_SET;
    bool may_write = false;
  };

  rpc::Frame ForNode(rpc::Frame requests) override;
  SendResult AnswerLocked(std::string_view message) override;
  grpc::Status FinalStatusLocked(const Status& why) override;

  // Gives `request` a slot and adds it to `calls`. `millis_left` is that of the stream.
  Status AdmitLocked(api::v1::Request* request, std::optional<std::uint32_t> millis_left,
                     rpc::Frame* calls);
  void OnReplyLocked(std::string_view reply);
  void RespondLocked(const Slot& slot, const Status& status, std::string_view result);
  void OnMaxAge(bool reached);

  std::vector<Slot> slots_;
  std::vector<std::size_t> free_slots_;
  std::string scratch_;  // One serialized call or response.
  grpc::Alarm age_alarm_;
  rpc::Tag<BatchStream, &BatchStream::OnMaxAge> aged_{this};
};

}  // namespace etalon::router
