#include "backup/stores/content_cipher.h"

#include <sodium.h>

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace etalon::backup {
namespace {

// Only the last message is shorter than this, so it may be empty.
constexpr std::size_t kMessageBytes = 64U << 10U;
constexpr std::size_t kStreamHeaderBytes = crypto_secretstream_xchacha20poly1305_HEADERBYTES;
constexpr std::size_t kSealBytes = crypto_secretstream_xchacha20poly1305_ABYTES;
constexpr std::size_t kSealedBytes = kMessageBytes + kSealBytes;

const unsigned char* CipherInput(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* CipherOutput(std::string* bytes) {
  return reinterpret_cast<unsigned char*>(bytes->data());
}

unsigned char TagOfMessage(std::size_t plain_bytes) {
  if (plain_bytes == kMessageBytes) return crypto_secretstream_xchacha20poly1305_TAG_MESSAGE;
  return crypto_secretstream_xchacha20poly1305_TAG_FINAL;
}

// Cuts the source into one block of `first_bytes`, blocks of `later_bytes`, and the shorter rest,
// which is passed on even if it is empty.
Status ForEachBlock(const ByteSource& source, std::size_t first_bytes, std::size_t later_bytes,
                    const ByteSink& on_block) {
  std::string block;
  std::size_t wanted = first_bytes;
  const Status read = source([&](std::string_view piece) {
    while (block.size() + piece.size() >= wanted) {
      const std::string_view part = piece.substr(0, wanted - block.size());
      piece.remove_prefix(part.size());
      ETALON_RETURN_IF_ERROR(on_block(block.empty() ? part : std::string_view(block.append(part))));
      block.clear();
      wanted = later_bytes;
    }
    block.append(piece);
    return OkStatus();
  });
  ETALON_RETURN_IF_ERROR(read);
  return on_block(block);
}

}  // namespace

Status EncryptContent(const EncryptionKey& key, const std::string& path, const ByteSource& plain,
                      const ByteSink& sink) {
  crypto_secretstream_xchacha20poly1305_state state{};
  std::string out(kStreamHeaderBytes, '\0');
  crypto_secretstream_xchacha20poly1305_init_push(&state, CipherOutput(&out), key.content.data());
  ETALON_RETURN_IF_ERROR(sink(out));
  return ForEachBlock(plain, kMessageBytes, kMessageBytes, [&](std::string_view message) {
    out.resize(message.size() + kSealBytes);
    crypto_secretstream_xchacha20poly1305_push(
        &state, CipherOutput(&out), nullptr, CipherInput(message), message.size(),
        CipherInput(path), path.size(), TagOfMessage(message.size()));
    return sink(out);
  });
}

Status DecryptContent(const EncryptionKey& key, const std::string& path, const std::string& name,
                      const ByteSource& encrypted, const ByteSink& sink) {
  crypto_secretstream_xchacha20poly1305_state state{};
  bool started = false;
  std::string out;
  return ForEachBlock(encrypted, kStreamHeaderBytes, kSealedBytes, [&](std::string_view block) {
    if (block.size() < (started ? kSealBytes : kStreamHeaderBytes)) {
      return DataLoss(name + " cannot be decrypted: it is truncated");
    }
    if (!started) {
      started = true;
      crypto_secretstream_xchacha20poly1305_init_pull(&state, CipherInput(block),
                                                      key.content.data());
      return OkStatus();
    }
    out.resize(block.size() - kSealBytes);
    unsigned char tag = 0;
    const int result = crypto_secretstream_xchacha20poly1305_pull(
        &state, CipherOutput(&out), nullptr, &tag, CipherInput(block), block.size(),
        CipherInput(path), path.size());
    if (result != 0 || tag != TagOfMessage(out.size())) {
      return DataLoss(name + " cannot be decrypted: it was altered, truncated or renamed");
    }
    return sink(out);
  });
}

std::uint64_t EncryptedSize(std::uint64_t plain_bytes) {
  const std::uint64_t bytes = std::min(plain_bytes, std::uint64_t{1} << 62U);
  return kStreamHeaderBytes + bytes + (((bytes / kMessageBytes) + 1) * kSealBytes);
}

std::uint64_t DecryptedSize(std::uint64_t encrypted_bytes) {
  const std::uint64_t bytes = encrypted_bytes - std::min(encrypted_bytes, EncryptedSize(0));
  return (bytes / kSealedBytes * kMessageBytes) +
         std::min<std::uint64_t>(bytes % kSealedBytes, kMessageBytes - 1);
}

}  // namespace etalon::backup
