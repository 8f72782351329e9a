#include "sim/workloads/keys.h"

#include <cstdint>

#include "common/bytes.h"
#include "common/check.h"
#include "placement/hash.h"

namespace etalon::sim {
namespace {

// Appends the four bytes that bring the CRC register back to its state before them.
std::string WithSameCrc32(const std::string& key) {
  constexpr std::uint32_t kPolynomial = 0xedb88320U;
  const std::uint32_t state = ~placement::Crc32Ieee(key);
  std::uint32_t before = state;
  for (int bit = 0; bit < 32; ++bit) {
    before = (before >> 31) != 0 ? (before ^ kPolynomial) << 1 | 1 : before << 1;
  }
  std::string twin = key;
  PutLe32(&twin, before ^ state);
  ETALON_CHECK(placement::Crc32Ieee(twin) == placement::Crc32Ieee(key), "twins collide");
  return twin;
}

}  // namespace

WorkloadKey DrawKey(const Collection& collection, std::string_view prefix, std::size_t i) {
  const bool twin = collection.colliding_keys() && i % 3 == 1;
  const std::string name = std::string(prefix) + std::to_string(twin ? i - 1 : i);
  return {name, twin ? WithSameCrc32(name) : name};
}

}  // namespace etalon::sim
