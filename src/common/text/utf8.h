#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace etalon::text {

// Whether `bytes` is well-formed UTF-8: no overlong form, no surrogate, nothing above U+10FFFF.
bool IsUtf8(std::string_view bytes);

// `bytes` as one line that is safe on a terminal. Control characters, no-break spaces and invalid
// bytes become \xNN. After about `limit` bytes of the input, the rest becomes "...".
std::string Printable(std::string_view bytes, std::size_t limit = 60);

}  // namespace etalon::text
