// Connects the node's flow control to the streams and calls of an endpoint.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "router/node/clients.h"
#include "router/service/call_stream.h"
#include "rpc/endpoint.h"

namespace etalon::router {

// Threads: the loop.
class EndpointClients final : public Clients {
 public:
  explicit EndpointClients(std::shared_ptr<rpc::Endpoint> endpoint)
      : endpoint_(std::move(endpoint)) {}

  std::string User(const NodeName& client) override {
    const auto sink = endpoint_->Find(client);
    return sink ? sink->User() : std::string();
  }
  bool Retries(const NodeName& client) override {
    const auto stream = FindStream(client);
    return stream && stream->Retries();
  }
  std::optional<std::size_t> UnreadBytes(const NodeName& client) override {
    const auto stream = FindStream(client);
    return stream ? std::optional(stream->UnreadBytes()) : std::nullopt;
  }
  void OnReadsHeld(const NodeName& client, std::size_t expected_bytes) override {
    if (const auto stream = FindStream(client))
      stream->OnReadsHeld(std::chrono::steady_clock::now(), expected_bytes);
  }
  void SetParked(const NodeName& client, std::size_t calls, std::size_t bytes,
                 std::string_view shard) override {
    if (const auto sink = endpoint_->Find(client)) sink->SetParked(calls, bytes, shard);
  }

 private:
  std::shared_ptr<CallStream> FindStream(const NodeName& client) const {
    return std::dynamic_pointer_cast<CallStream>(endpoint_->Find(client));
  }

  const std::shared_ptr<rpc::Endpoint> endpoint_;
};

}  // namespace etalon::router
