// Any bytes as the body of a watch, cut anywhere, and as a kubeconfig.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "common/check.h"
#include "kube/http/kubeconfig.h"
#include "kube/http/line_framer.h"

namespace {

constexpr std::size_t kMaxLine = 64;

void FuzzFramer(std::string_view bytes) {
  std::deque<std::string> whole;
  const bool good = etalon::kube::LineFramer(kMaxLine).Feed(bytes, whole);
  std::deque<std::string> cut;
  etalon::kube::LineFramer framer(kMaxLine);
  bool still_good = true;
  while (still_good && !bytes.empty()) {
    const std::size_t size =
        std::min(bytes.size(), std::size_t{1} + static_cast<unsigned char>(bytes.front()) % 32);
    still_good = framer.Feed(bytes.substr(0, size), cut);
    bytes.remove_prefix(size);
  }
  ETALON_CHECK(whole == cut && good == still_good, "lines do not depend on the cuts");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  FuzzFramer(text);
  const auto credentials = etalon::kube::ParseKubeconfig(text, "/");
  if (credentials.ok()) {
    ETALON_CHECK(etalon::kube::ParseServer(credentials->server).ok(), "an address that is one");
  }
  return 0;
}
