// The options of a client and of a call.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"

namespace grpc {
class ChannelCredentials;
}

namespace etalon::client {

// A user's Secret that is not in a directory, such as one from the Kubernetes API.
struct SecretSource {
  using Files = std::map<std::string, std::string>;  // By name, as in the directory.

  std::string name;  // For error messages.
  // Returns the current files. The client calls it about once a second while in use, from any of
  // its threads but never concurrently, and waits for it. `after_failure` is true if a connection
  // or a login has just failed, so that a cached version may be out of date.
  std::function<Result<Files>(bool after_failure)> read;
};

struct Options {
  // The default time limit of a call, retries included. For scans and map calls it limits the time
  // without progress.
  std::chrono::milliseconds timeout = std::chrono::seconds(30);
  // Null means plaintext.
  std::shared_ptr<grpc::ChannelCredentials> credentials = nullptr;
  // Sent with every gRPC call. Keys are lower case.
  std::map<std::string, std::string> metadata = {};
  // Bounds on the single calls in flight. Further calls wait, until their deadline at most.
  // Up to 65,536 calls or 256 MiB that are being retried do not count.
  std::size_t max_calls_in_flight = 4096;
  std::size_t max_bytes_in_flight = std::size_t{64} << 20;
  // If false, calls fail with UNAVAILABLE as soon as every router has refused a connection. This
  // suits interactive tools, but calls then fail while the only router restarts.
  bool wait_for_router = true;
  // The directory of a user's Secret, to connect with TLS as that user. It excludes `credentials`.
  // The client follows changes of the password, the certificate and the CA without failing a call.
  // It ignores files that are unreadable or do not belong together.
  std::optional<std::string> secret_directory = std::nullopt;
  // The same without files on disk. It excludes `secret_directory`, and supplies no addresses.
  std::optional<SecretSource> secret_source = std::nullopt;
};

struct CallOptions {
  // Replaces Options::timeout. For a scan or map call it limits the whole iteration.
  std::optional<std::chrono::milliseconds> timeout = std::nullopt;
  // The consistency of a read, unless the request message sets it. The default is linearizable.
  std::optional<api::v1::ReadOptions> read = std::nullopt;
  // Replaces the generated request ID, unless the request message has one. Use it to repeat a write
  // safely from another process or after ErrorType::kOutcomeUnknown. A repeat ends with the first
  // result or with kOutcomeUnknown. Take the ID from Client::NewRequestId or Error::request_id: one
  // without an expiry gets it at its first use, and only this process remembers it.
  std::optional<api::v1::RequestId> request_id = std::nullopt;
};

// The text form of a request ID, for storing it or passing it to a client in any language.
std::string FormatRequestId(const api::v1::RequestId& id);
// Ignores surrounding white space. Fails with kInvalidArgument for anything but the text form.
Result<api::v1::RequestId> ParseRequestId(std::string_view text);

}  // namespace etalon::client
