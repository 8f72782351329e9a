// Resume tokens. A token holds a position and a checksum that binds it to its request, so that a
// damaged token or that of another call is rejected. It is no secret and grants no access.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon::router {

class ResumeTokens {
 public:
  // Adds a field of the request that a resumed call must repeat.
  void Bind(std::string_view field);

  // Never empty.
  std::string Seal(std::string_view position) const;
  // The position, as a view into `token`, or Invalid().
  Result<std::string_view> Open(std::string_view token) const;

  // INVALID_ARGUMENT/MALFORMED.
  static Status Invalid();

 private:
  std::uint32_t request_checksum_ = 0;
};

}  // namespace etalon::router
