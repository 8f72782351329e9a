// Random bytes as a frame: where both take it, what is read in place is what the generated parser
// reads. They differ in what they take: groups, reserved field numbers, lengths above 32 bits.

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "proto/elements.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr auto kCalls = static_cast<std::uint32_t>(etalon::v1::ClientFrame::kCallsFieldNumber);
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  std::vector<std::string_view> elements;
  const bool good = etalon::ForEachElement(
      bytes, kCalls, [&](std::string_view element) { elements.push_back(element); });
  etalon::v1::ClientFrame frame;
  if (!good || !frame.ParseFromArray(data, static_cast<int>(size))) return 0;
  std::string again;
  for (const std::string_view element : elements) {
    etalon::AddElement(&again, kCalls, element);
  }
  frame.DiscardUnknownFields();
  if (again != frame.SerializeAsString()) std::abort();
  return 0;
}
