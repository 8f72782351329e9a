#include "kube/objects/packed.h"

#include <zlib.h>

#include "common/check.h"

namespace etalon::kube {
namespace {

// Shorter texts save little, and a call of zlib takes 10 us and more.
constexpr std::size_t kWorthIt = 256;

}  // namespace

Packed::Packed(std::string_view text) : size_(text.size()) {
  if (text.size() >= kWorthIt) {
    std::string packed(::compressBound(text.size()), '\0');
    uLongf length = packed.size();
    const int result =
        ::compress(reinterpret_cast<Bytef*>(packed.data()), &length,
                   reinterpret_cast<const Bytef*>(text.data()), static_cast<uLong>(text.size()));
    if (result == Z_OK && length < text.size()) {
      bytes_ = std::string(packed.data(), length);  // of exactly this capacity
      return;
    }
  }
  bytes_ = text;
}

std::string Packed::Text() const {
  if (bytes_.size() == size_) return bytes_;
  std::string out(size_, '\0');
  uLongf length = out.size();
  const int result = ::uncompress(reinterpret_cast<Bytef*>(out.data()), &length,
                                  reinterpret_cast<const Bytef*>(bytes_.data()),
                                  static_cast<uLong>(bytes_.size()));
  ETALON_CHECK(result == Z_OK && length == size_, "no memory to unpack a text");
  return out;
}

}  // namespace etalon::kube
