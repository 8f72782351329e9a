#include "requests.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "errors.h"

namespace etalon::client::internal {
namespace {

// Leaves space for the request ID, the timeout, a resume token and the enclosing BatchRequest.
constexpr std::size_t kMaxRequestBytes = kMaxMessageBytes - 1024;

bool IsUtf8(std::string_view text) {
  constexpr std::array<std::uint32_t, 4> kSmallest = {0, 0x80, 0x800, 0x10000};
  for (std::size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i++]);
    if (lead < 0x80) continue;
    const std::size_t extra = lead >= 0xf0 ? 3 : lead >= 0xe0 ? 2 : 1;
    if (lead < 0xc0 || lead > 0xf4 || text.size() - i < extra) return false;
    std::uint32_t point = lead & (0x3fU >> extra);
    for (const std::size_t end = i + extra; i < end; ++i) {
      const auto next = static_cast<unsigned char>(text[i]);
      if ((next & 0xc0) != 0x80) return false;
      point = point << 6 | (next & 0x3fU);
    }
    if (point < kSmallest[extra] || point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff))
      return false;
  }
  return true;
}

// Each of these returns the name of a string field that is not UTF-8, or null.
template <class Request>
const char* BadRecordField(const Request& request) {
  if (!IsUtf8(request.sharding_key().text())) return "sharding_key.text";
  return IsUtf8(request.space()) ? nullptr : "space";
}

template <class Request>
const char* BadFunctionField(const Request& request) {
  if (!IsUtf8(request.function())) return "function";
  return IsUtf8(request.args_json()) ? nullptr : "args_json";
}

template <class Request, class Writes>
const char* BadTxnField(const Request& txn, const Writes& writes) {
  if (!IsUtf8(txn.sharding_key().text())) return "sharding_key.text";
  const auto valid = [](const auto& step) { return IsUtf8(step.space()); };
  return std::all_of(txn.conditions().begin(), txn.conditions().end(), valid) &&
                 std::all_of(writes.begin(), writes.end(), valid)
             ? nullptr
             : "space";
}

const char* BadField(const api::v1::Request& request) {
  if (request.has_get()) return BadRecordField(request.get());
  if (request.has_put()) return BadRecordField(request.put());
  if (request.has_insert()) return BadRecordField(request.insert());
  if (request.has_update()) return BadRecordField(request.update());
  if (request.has_delete_()) return BadRecordField(request.delete_());
  if (request.has_txn()) return BadTxnField(request.txn(), request.txn().mutations());
  if (request.has_mutate()) return BadTxnField(request.mutate(), request.mutate().changes());
  if (request.has_scan_page()) {
    const api::v1::ScanPageRequest& page = request.scan_page();
    return IsUtf8(page.page_token()) ? BadRecordField(page) : "page_token";
  }
  if (!IsUtf8(request.function().sharding_key().text())) return "sharding_key.text";
  return BadFunctionField(request.function());
}

std::optional<Error> Verdict(const google::protobuf::MessageLite& request, const char* bad_field) {
  if (bad_field != nullptr) {
    return MalformedError(std::string(bad_field) + " is not valid UTF-8");
  }
  if (const std::size_t bytes = request.ByteSizeLong(); bytes > kMaxRequestBytes) {
    return MakeError(grpc::INVALID_ARGUMENT, "TOO_LARGE",
                     "the call has " + std::to_string(bytes) + " bytes, and the limit is " +
                         std::to_string(kMaxRequestBytes));
  }
  return std::nullopt;
}

}  // namespace

std::optional<Error> CheckRequest(const api::v1::Request& request) {
  if (request.call_case() == api::v1::Request::CALL_NOT_SET)
    return MalformedError("the request contains no call");
  return Verdict(request, BadField(request));
}

std::optional<Error> CheckRequest(const api::v1::BatchGetRequest& request) {
  for (const api::v1::GetRequest& get : request.requests()) {
    if (const char* field = BadRecordField(get)) return Verdict(request, field);
  }
  return Verdict(request, nullptr);
}

std::optional<Error> CheckRequest(const api::v1::ScanRequest& request) {
  return Verdict(request, BadRecordField(request));
}

std::optional<Error> CheckRequest(const api::v1::MapCallRequest& request) {
  if (auto error = request.write() ? CheckRequest(request.request_id()) : std::nullopt)
    return error;
  return Verdict(request, BadFunctionField(request));
}

std::optional<Error> CheckRequest(const api::v1::WatchRequest& request) {
  if (!std::all_of(request.spaces().begin(), request.spaces().end(), IsUtf8))
    return Verdict(request, "spaces");
  if (!IsUtf8(request.sharding_key().text())) return Verdict(request, "sharding_key.text");
  return Verdict(request, IsUtf8(request.consumer()) ? nullptr : "consumer");
}

std::optional<Error> CheckRequest(const api::v1::RequestId& id) {
  if (id.client() != 0 || id.sequence() == 0) return std::nullopt;
  return MalformedError("the request ID has a sequence and client 0; take an ID from NewRequestId");
}

WriteFields WriteFieldsOf(api::v1::Request* request) {
  const auto of = [](auto* write) {
    return WriteFields{write->mutable_request_id(), &write->sharding_key()};
  };
  if (request->has_put()) return of(request->mutable_put());
  if (request->has_insert()) return of(request->mutable_insert());
  if (request->has_update()) return of(request->mutable_update());
  if (request->has_delete_()) return of(request->mutable_delete_());
  if (request->has_txn()) return of(request->mutable_txn());
  if (request->has_mutate()) return of(request->mutable_mutate());
  if (request->has_function() && request->function().read().mode() == api::v1::READ_MODE_LEADER)
    return of(request->mutable_function());
  return {};
}

}  // namespace etalon::client::internal
