// The calls of the demo, as asynchronous calls of the C++ client (clients/cpp).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "etalon/client.h"

namespace etalon::show {

class Client {
 public:
  using Outcome = client::Result<api::v1::Response>;
  // Runs once, at the deadline at the latest, usually on another thread. It must not block.
  using Done = client::Client::Callback;

  // `collection` is the ID that the routers must have. Empty accepts any. Without the
  // directory of a user's Secret, the connections are plaintext.
  static Result<std::unique_ptr<Client>> Connect(const std::vector<std::string>& routers,
                                                 const std::string& collection,
                                                 std::chrono::milliseconds deadline,
                                                 std::optional<std::string> secret_directory = {});
  explicit Client(std::unique_ptr<client::Client> client) : client_(std::move(client)) {}

  // With `max_staleness_millis`, the nearest replica that is at most that far behind may respond;
  // with 0, only the leader.
  void Get(const std::string& source, const std::string& space, const std::string& key,
           std::uint32_t max_staleness_millis, Done done);
  void Txn(const client::Transaction& txn, Done done);
  // Writes a record that belongs to a bucket itself, to no sharding key.
  void PutInBucket(std::uint32_t bucket, const std::string& space, const std::string& key,
                   const std::string& value, Done done);
  // Runs a stored function on the records of one source.
  void Call(const std::string& source, const std::string& function, std::string args_json,
            Done done);
  // Runs a read-only stored function on every bucket.
  client::Cursor<api::v1::MapResult> MapCall(const std::string& function);

  client::Client& library() { return *client_; }

  // How many calls were sent again, and for what: "12 (UNAVAILABLE/NON_MASTER 12)".
  std::string Resent() const;

 private:
  const std::unique_ptr<client::Client> client_;
};

}  // namespace etalon::show
