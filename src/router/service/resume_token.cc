#include "router/service/resume_token.h"

#include "common/bytes.h"
#include "common/crc32c.h"

namespace etalon::router {
namespace {

// A token is be16(version), be32(checksum) and the position. Tokens move between routers of
// different releases, so a changed position format needs a new version.
constexpr std::uint16_t kTokenVersion = 1;

}  // namespace

void ResumeTokens::Bind(std::string_view field) {
  std::string size;
  PutBe64(&size, field.size());
  request_checksum_ = Crc32cExtend(Crc32cExtend(request_checksum_, size), field);
}

std::string ResumeTokens::Seal(std::string_view position) const {
  std::string token;
  PutBe16(&token, kTokenVersion);
  PutBe32(&token, Crc32cExtend(request_checksum_, position));
  token += position;
  return token;
}

Result<std::string_view> ResumeTokens::Open(std::string_view token) const {
  std::uint16_t version = 0;
  std::uint32_t checksum = 0;
  if (!GetBe16(&token, &version) || version != kTokenVersion || !GetBe32(&token, &checksum) ||
      checksum != Crc32cExtend(request_checksum_, token)) {
    return Invalid();
  }
  return token;
}

Status ResumeTokens::Invalid() {
  return InvalidArgument(
      "resume_token was not returned for this request: pass it unchanged, and repeat the other "
      "fields");
}

}  // namespace etalon::router
