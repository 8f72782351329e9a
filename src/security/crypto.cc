#include "security/crypto.h"

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>

#include "common/check.h"

namespace etalon::security {
namespace {

const unsigned char* BytesOf(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* BufferOf(std::string* text) {
  return reinterpret_cast<unsigned char*>(text->data());
}

}  // namespace

std::string Sha256Hex(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(BytesOf(bytes), bytes.size(), digest.data());
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

bool ConstantTimeEquals(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string NewPassword() {
  std::array<unsigned char, 24> bytes{};
  const int made = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
  ETALON_CHECK(made == 1, "OpenSSL has no source of randomness");
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

std::string Base64Encode(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  const int size = EVP_EncodeBlock(BufferOf(&text), BytesOf(bytes), static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(size));
  return text;
}

Result<std::string> Base64Decode(std::string_view text) {
  std::string bytes(text.size(), '\0');
  const int size = EVP_DecodeBlock(BufferOf(&bytes), BytesOf(text), static_cast<int>(text.size()));
  // OpenSSL decodes the padding as zero bytes, and accepts it anywhere.
  const int padding =
      static_cast<int>(text.ends_with("=")) + static_cast<int>(text.ends_with("=="));
  bytes.resize(size < padding ? 0 : static_cast<std::size_t>(size - padding));
  if (Base64Encode(bytes) != text) return InvalidArgument("the text is not Base64");
  return bytes;
}

}  // namespace etalon::security
