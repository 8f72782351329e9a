#include "changes.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace etalon::client {
namespace {

// A negative time becomes 0, which is rejected.
std::uint64_t UnsignedMillis(std::chrono::milliseconds time) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.count(), 0));
}

}  // namespace

Expiry Expiry::After(std::chrono::milliseconds ttl) {
  api::v1::Expiry expiry;
  expiry.set_ttl_millis(UnsignedMillis(ttl));
  return Expiry(std::move(expiry));
}

Expiry Expiry::SinceEpoch(std::chrono::milliseconds time) {
  api::v1::Expiry expiry;
  expiry.set_at_millis(UnsignedMillis(time));
  return Expiry(std::move(expiry));
}

Expiry Expiry::Never() {
  api::v1::Expiry expiry;
  expiry.set_never(true);
  return Expiry(std::move(expiry));
}

Expiry Expiry::Keep() {
  api::v1::Expiry expiry;
  expiry.set_keep(true);
  return Expiry(std::move(expiry));
}

api::v1::KeyRange internal::ToProto(const KeyRange& range) {
  api::v1::KeyRange proto;
  proto.set_start(range.start);
  proto.set_end(range.end);
  proto.set_prefix(range.prefix.value_or(""));
  return proto;
}

}  // namespace etalon::client
