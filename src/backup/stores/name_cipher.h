// A data file is named by the SHA-256 of its records, which would confirm a guess of them. These
// functions encrypt such a checksum, deterministically, and leave the suffix and other names alone.
#pragma once

#include <string>

#include "backup/stores/encryption_key.h"

namespace etalon::backup {

// `name` is one element of a path.
std::string EncryptName(const EncryptionKey& key, const std::string& name);
// Returns a name that was not encrypted with this key as it is.
std::string DecryptName(const EncryptionKey& key, const std::string& name);

}  // namespace etalon::backup
