// The content of an encrypted object, which is a secretstream of libsodium. The functions pass on
// the failures of their source and sink, and need constant memory.
#pragma once

#include <cstdint>
#include <string>

#include "backup/byte_stream.h"
#include "backup/stores/encryption_key.h"
#include "common/status.h"

namespace etalon::backup {

// The result can only be decrypted with the same `path`.
Status EncryptContent(const EncryptionKey& key, const std::string& path, const ByteSource& plain,
                      const ByteSink& sink);

// DATA_LOSS, with `name` in the message, if the content is truncated, altered or that of another
// path. The sink may have received an authentic prefix by then.
Status DecryptContent(const EncryptionKey& key, const std::string& path, const std::string& name,
                      const ByteSource& encrypted, const ByteSink& sink);

// Does not overflow, so it also converts limits.
std::uint64_t EncryptedSize(std::uint64_t plain_bytes);
// The inverse. A size that no intact object has is rounded down.
std::uint64_t DecryptedSize(std::uint64_t encrypted_bytes);

}  // namespace etalon::backup
