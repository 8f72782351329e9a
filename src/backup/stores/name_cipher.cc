#include "backup/stores/name_cipher.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <sodium.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>

#include "common/check.h"

namespace etalon::backup {
namespace {

// AES key wrap (RFC 3394) is authenticated and needs no nonce. libsodium has no such cipher.
std::string WrapOrUnwrapName(const EncryptionKey& key, const std::string& name, bool wrap) {
  const std::size_t digits = wrap ? 64 : 80;
  if (std::min(name.find_first_not_of("0123456789abcdef"), name.size()) != digits) return name;
  std::array<unsigned char, 40> in{};
  std::array<unsigned char, 48> out{};
  sodium_hex2bin(in.data(), in.size(), name.data(), digits, nullptr, nullptr, nullptr);
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  const bool ready = context && EVP_CipherInit_ex(context.get(), EVP_aes_256_wrap(), nullptr,
                                                  key.names.data(), nullptr, wrap ? 1 : 0) == 1;
  ETALON_CHECK(ready, "OpenSSL does not provide AES key wrap");
  int size = 0;
  const int result =
      EVP_CipherUpdate(context.get(), out.data(), &size, in.data(), static_cast<int>(digits / 2));
  if (result != 1 || size <= 0) {
    ETALON_CHECK(!wrap, "AES key wrap failed");
    ERR_clear_error();
    return name;
  }
  return fmt::format("{:02x}", fmt::join(out.begin(), out.begin() + size, "")) +
         name.substr(digits);
}

}  // namespace

std::string EncryptName(const EncryptionKey& key, const std::string& name) {
  return WrapOrUnwrapName(key, name, /*wrap=*/true);
}

std::string DecryptName(const EncryptionKey& key, const std::string& name) {
  return WrapOrUnwrapName(key, name, /*wrap=*/false);
}

}  // namespace etalon::backup
