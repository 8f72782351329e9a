// Digests, passwords and Base64, on top of OpenSSL.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon::security {

// 64 lowercase hexadecimal digits.
std::string Sha256Hex(std::string_view bytes);

// The time taken depends only on the lengths.
bool ConstantTimeEquals(std::string_view a, std::string_view b);

// 192 random bits as 48 hexadecimal digits. A password this strong needs no slow hash.
std::string NewPassword();

std::string Base64Encode(std::string_view bytes);
// INVALID_ARGUMENT unless `text` is padded Base64 without white space.
Result<std::string> Base64Decode(std::string_view text);

}  // namespace etalon::security
