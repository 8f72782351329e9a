#pragma once

#include <array>
#include <string>

#include "common/status.h"

namespace etalon::backup {

// What is derived from the user's key (docs/operate/backup-locations.md).
struct EncryptionKey {
  using Secret = std::array<unsigned char, 32>;

  std::string id;  // These 16 hexadecimal digits are public.
  Secret content = {};
  Secret names = {};
};

// Reads a file or pipe with at least 32 random bytes in Base64, however an editor has saved it.
// Otherwise it fails with INVALID_ARGUMENT. No message quotes the content.
Result<EncryptionKey> ReadEncryptionKey(const std::string& path);

}  // namespace etalon::backup
