#include "bench/peers/iproto.h"

#include "common/bytes.h"

namespace etalon::bench {
namespace {

// Keys and values of the protocol.
constexpr char kType = 0x00, kSync = 0x01, kCall = 0x0a, kTuple = 0x21, kFunction = 0x22;
// MessagePack: numbers of 32 and 64 bits, a text with a length of 32 bits, small lists and maps.
constexpr char kU32 = '\xce', kU64 = '\xcf', kText = '\xdb', kList = '\x90', kMap = '\x80';

// An answer's head is always the same: the length of the rest, then a map of code, ID and schema.
constexpr std::size_t kLength = 5, kCode = 8, kId = 14, kHead = 28;

std::uint32_t Number32(std::string_view at) {
  std::uint32_t out = 0;
  (void)GetBe32(&at, &out);
  return out;
}

}  // namespace

std::string PackText(std::string_view text) {
  std::string out(1, kText);
  PutBe32(&out, static_cast<std::uint32_t>(text.size()));
  return out.append(text);
}

std::string PackTexts(const std::vector<std::string>& texts) {
  std::string out(1, '\xdd');  // A list with a length of 32 bits.
  PutBe32(&out, static_cast<std::uint32_t>(texts.size()));
  for (const std::string& text : texts) out += PackText(text);
  return out;
}

std::string PackNumber(std::uint32_t number) {
  std::string out(1, kU32);
  PutBe32(&out, number);
  return out;
}

std::string IprotoCall(std::uint64_t id, std::string_view function,
                       const std::vector<std::string>& arguments) {
  std::string rest = {static_cast<char>(kMap | 2), kType, kCall, kSync, kU64};
  PutBe64(&rest, id);
  rest += {static_cast<char>(kMap | 2), kFunction};
  rest += PackText(function);
  rest += {kTuple, static_cast<char>(kList | static_cast<char>(arguments.size()))};
  for (const std::string& argument : arguments) rest += argument;
  return PackNumber(static_cast<std::uint32_t>(rest.size())) + rest;
}

std::size_t ParseIproto(std::string_view input, PeerReply* reply) {
  if (input.size() < kHead) return 0;
  const std::size_t size = kLength + Number32(input.substr(1));
  if (input.size() < size) return 0;
  std::string_view id = input.substr(kId);
  (void)GetBe64(&id, &reply->id);
  // The body is a map of one or two: the data, or an error's text and details.
  const std::string_view body = input.substr(kHead, size - kHead);
  if (Number32(input.substr(kCode)) == 0) {
    reply->body = body.size() > 2 ? body.substr(2) : std::string_view("\x90", 1);
    return size;
  }
  std::string text;
  for (const char c : body.substr(0, 200)) {
    if (c >= ' ') text += c;
  }
  reply->status = Unavailable(Reason::kNone, text);
  return size;
}

}  // namespace etalon::bench
