// The errors of the Etalon client. The client throws no exceptions.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "etalon/api/v1/store.pb.h"

namespace etalon::client {

enum class ErrorType {
  kOther,             // None of the types below: see the code and the reason.
  kKeyExists,         // Insert found a record.
  kKeyNotFound,       // Update found no record.
  kConditionFailed,   // A condition of a transaction did not hold: see Error::condition().
  kFunctionFailed,    // A stored function raised an error: see Error::function_code().
  kFunctionLimit,     // A stored function exceeded a limit of the sandbox.
  kUnknownFunction,   // No module defines the function.
  kUnknownSpace,      // The collection has no such space.
  kTooLarge,          // A key, value or call exceeds a size limit.
  kInvalidArgument,   // The call is malformed, or names a bucket that does not exist.
  kDeadlineExceeded,  // The call timed out and changed nothing.
  kOutcomeUnknown,    // A write may or may not have been applied.
  kUnauthenticated,   // The routers require credentials, or reject those in the Secret.
  kPermissionDenied,  // The user lacks a grant that the call needs.
  kCursorExpired,     // The changes after a watch's token are no longer kept.
  kHistoryChanged,    // Records have changed without events, for example by a recovery.
  kChangesDisabled,   // The collection has no change feed. spec.changes turns it on.
  kNotANumber,        // An increment found a value that is no decimal 64-bit integer.
  kCounterOverflow,   // The result of an increment would not fit into 64 bits.
};

// "KeyExists", or "Error" for kOther.
std::string_view ErrorTypeName(ErrorType type);

struct Error {
  ErrorType type = ErrorType::kOther;
  int code = 0;         // The gRPC status code.
  std::string reason;   // Such as "KEY_EXISTS". May be empty.
  std::string message;  // For people. The text may change between versions.
  std::map<std::string, std::string> metadata;
  // With kOutcomeUnknown: the write's ID and its expiry, for CallOptions::request_id of a repeat.
  std::optional<api::v1::RequestId> request_id = std::nullopt;

  // The index of the condition that failed.
  std::optional<int> condition() const;
  // The error code that a stored function gave, or an empty string.
  std::string function_code() const;
  // The Lua stack of a stored function that raised an error, or an empty string.
  std::string traceback() const;
  // "ALREADY_EXISTS/KEY_EXISTS: the message".
  std::string ToString() const;
};

// A value or an Error. Accessing the one that is absent is a bug and throws
// std::bad_variant_access.
template <class T = std::monostate>
class [[nodiscard]] Result {
 public:
  Result(T value) : state_(std::move(value)) {}      // NOLINT(google-explicit-constructor)
  Result(Error error) : state_(std::move(error)) {}  // NOLINT(google-explicit-constructor)

  bool ok() const { return state_.index() == 0; }
  const Error& error() const { return std::get<1>(state_); }

  T& operator*() & { return std::get<0>(state_); }
  const T& operator*() const& { return std::get<0>(state_); }
  T&& operator*() && { return std::get<0>(std::move(state_)); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }

 private:
  std::variant<T, Error> state_;
};

// The result of a call that returns no value.
using Status = Result<>;

}  // namespace etalon::client
