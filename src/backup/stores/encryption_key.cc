#include "backup/stores/encryption_key.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <fstream>
#include <set>
#include <string_view>
#include <vector>

#include "backup/stores/files.h"
#include "security/text_files.h"

namespace etalon::backup {
namespace {

constexpr std::size_t kMaxKeyFileBytes = 4096;

Result<std::string> ReadKeyFile(const std::string& path) {
  std::string bytes(kMaxKeyFileBytes + 1, '\0');
  std::ifstream file(path, std::ios::binary);
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.is_open() || file.bad()) {
    return InvalidArgument(FileFailure(errno, "read the encryption key", path).message());
  }
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

// libsodium 1.0.18 does not reject other bytes in Base64.
bool IsAsciiText(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) { return c > 0 && c < 0x80; });
}

// The message of a failure is a predicate, such as "is empty".
Result<std::vector<unsigned char>> DecodeKeyFile(const std::string& saved) {
  constexpr std::size_t kMinBytes = 32;
  // Among 32 random bytes, about 30 are distinct.
  constexpr std::size_t kMinDistinctBytes = 12;
  constexpr std::string_view kBlank = " \t\r\n";
  if (saved.size() > kMaxKeyFileBytes) return InvalidArgument("is larger than 4 KiB");
  const security::Files files = {{"key", saved}};
  const Result<std::string> text = security::TextFile(files, "key");
  if (!text.ok()) return InvalidArgument("is not Base64 text");
  const std::size_t first = text->find_first_not_of(kBlank);
  if (first == std::string::npos) return InvalidArgument("is empty");
  const std::size_t length = text->find_last_not_of(kBlank) + 1 - first;
  std::vector<unsigned char> bytes(length);
  std::size_t size = 0;
  // Tools wrap long keys. Spaces are not skipped, because they indicate a passphrase.
  if (!IsAsciiText(*text) ||
      sodium_base642bin(bytes.data(), bytes.size(), text->data() + first, length, "\r\n", &size,
                        nullptr, sodium_base64_VARIANT_ORIGINAL) != 0) {
    return InvalidArgument("is not Base64 text");
  }
  bytes.resize(size);
  if (size < kMinBytes) return InvalidArgument(fmt::format("has only {} bytes", size));
  if (std::set<unsigned char>(bytes.begin(), bytes.end()).size() < kMinDistinctBytes) {
    return InvalidArgument("is not random");
  }
  return bytes;
}

EncryptionKey::Secret DeriveSecret(const EncryptionKey::Secret& master, std::string_view purpose) {
  EncryptionKey::Secret secret{};
  crypto_generichash(secret.data(), secret.size(),
                     reinterpret_cast<const unsigned char*>(purpose.data()), purpose.size(),
                     master.data(), master.size());
  return secret;
}

}  // namespace

Result<EncryptionKey> ReadEncryptionKey(const std::string& path) {
  if (sodium_init() < 0) return Internal("cannot initialize libsodium");
  ETALON_ASSIGN_OR_RETURN(const std::string saved, ReadKeyFile(path));
  const Result<std::vector<unsigned char>> bytes = DecodeKeyFile(saved);
  if (!bytes.ok()) {
    return InvalidArgument("the encryption key in " + path + " " + bytes.status().message() +
                           "; the file must contain only 32 or more random bytes in Base64, as "
                           "printed by 'openssl rand -base64 32'");
  }
  EncryptionKey::Secret master{};
  crypto_generichash(master.data(), master.size(), bytes->data(), bytes->size(), nullptr, 0);
  const EncryptionKey::Secret id = DeriveSecret(master, "etalon backup id");
  return EncryptionKey{.id = fmt::format("{:02x}", fmt::join(id.begin(), id.begin() + 8, "")),
                       .content = DeriveSecret(master, "etalon backup content"),
                       .names = DeriveSecret(master, "etalon backup names")};
}

}  // namespace etalon::backup
