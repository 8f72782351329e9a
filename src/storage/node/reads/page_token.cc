#include "storage/node/reads/page_token.h"

#include <absl/strings/escaping.h>

#include <cstddef>

#include "common/bytes.h"
#include "common/crc32c.h"
#include "engine/bucket/txn.h"
#include "proto/functions.h"

namespace etalon::storage {
namespace {

constexpr char kPlainToken = '\x00';
constexpr char kTiedToken = '\x01';
constexpr std::size_t kMaxTokenBytes = 2 * (bucket::kMaxKeyBytes + kMaxShardingKeyBytes);

}  // namespace

std::uint32_t PageRequestDigest(const v1::Call& call, const v1::PageArgs& args) {
  std::string request;
  request.reserve(128);
  PutBe64(&request, call.routing_value());
  request.push_back(args.reverse() ? 'r' : 'f');
  PutSized(&request, args.space());
  PutSized(&request, args.range().start());
  PutSized(&request, args.range().end());
  PutSized(&request, args.range().prefix());
  if (call.has_sharding_key()) PutSized(&request, call.sharding_key());
  return Crc32c(request);
}

std::string EncodePageToken(std::uint32_t digest, const PagePosition& position) {
  std::string body(1, position.tied_prefix.empty() ? kPlainToken : kTiedToken);
  if (!position.tied_prefix.empty()) PutSized(&body, position.tied_prefix);
  body += position.key;
  std::string token;
  PutBe32(&token, Crc32cExtend(digest, body));
  token += body;
  return absl::WebSafeBase64Escape(token);
}

Result<PagePosition> DecodePageToken(std::uint32_t digest, std::string_view token) {
  std::string bytes;
  if (token.size() > kMaxTokenBytes ||
      !absl::WebSafeBase64Unescape({token.data(), token.size()}, &bytes)) {
    return InvalidPageToken();
  }
  std::string_view body = bytes;
  std::uint32_t checksum = 0;
  if (!GetBe32(&body, &checksum) || body.empty() || checksum != Crc32cExtend(digest, body)) {
    return InvalidPageToken();
  }
  const char kind = body.front();
  body.remove_prefix(1);
  std::string_view tied;
  const bool known = kind == kPlainToken || (kind == kTiedToken && GetSized(&body, &tied));
  if (!known || body.size() > bucket::kMaxKeyBytes) return InvalidPageToken();
  return PagePosition{std::string(body), std::string(tied)};
}

Status InvalidPageToken() {
  return InvalidArgument(
      "the page token is damaged, or belongs to another sharding key, space, range or direction");
}

}  // namespace etalon::storage
