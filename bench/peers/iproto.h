// The little of Tarantool's binary protocol that calls a function.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "bench/peers/lines.h"

namespace etalon::bench {

inline constexpr std::size_t kIprotoGreeting = 128;

// Calls a Lua function with texts and numbers; `arguments` are encoded by the functions below.
std::string IprotoCall(std::uint64_t id, std::string_view function,
                       const std::vector<std::string>& arguments);
std::string PackText(std::string_view text);
std::string PackTexts(const std::vector<std::string>& texts);
std::string PackNumber(std::uint32_t number);

// Of an answer the body is the list of what the function returned, in MessagePack.
std::size_t ParseIproto(std::string_view input, PeerReply* reply);

}  // namespace etalon::bench
