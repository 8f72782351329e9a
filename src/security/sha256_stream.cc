#include "security/sha256_stream.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>

#include "common/check.h"

namespace etalon::security {

Sha256Stream::Sha256Stream() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  const bool ready = context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
  ETALON_CHECK(ready, "OpenSSL has no SHA-256");
}

void Sha256Stream::Add(std::string_view piece) {
  const int added = EVP_DigestUpdate(context_.get(), piece.data(), piece.size());
  ETALON_CHECK(added == 1, "SHA-256 failed");
}

std::string Sha256Stream::FinishHex() {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  const int finished = EVP_DigestFinal_ex(context_.get(), digest.data(), nullptr);
  ETALON_CHECK(finished == 1, "SHA-256 failed");
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

}  // namespace etalon::security
