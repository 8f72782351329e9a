#include "rpc/listen_address.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include <algorithm>
#include <cstddef>

namespace etalon::rpc {
namespace {

bool SkipPrefix(std::string_view* text, std::string_view prefix) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

// A percent sign without two hexadecimal digits stands for itself, as in "fe80::1%eth0".
std::string PercentDecode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    if (text.size() >= 3 && text[0] == '%' && absl::ascii_isxdigit(text[1]) &&
        absl::ascii_isxdigit(text[2])) {
      decoded += absl::HexStringToBytes(std::string(text.substr(1, 2)));
      text.remove_prefix(3);
    } else {
      decoded += text.front();
      text.remove_prefix(1);
    }
  }
  return decoded;
}

Result<ListenAddress> ParseTcpAddress(std::string_view text) {
  std::string_view host = text;
  std::string_view port;
  if (SkipPrefix(&text, "[")) {
    host = text.substr(0, text.find(']'));
    port = text.substr(host.size());
    if (!SkipPrefix(&port, "]") || (!port.empty() && !SkipPrefix(&port, ":"))) {
      return InvalidArgument("an IPv6 address has the form [HOST]:PORT");
    }
  } else if (std::ranges::count(text, ':') == 1) {
    host = text.substr(0, text.find(':'));
    port = text.substr(host.size() + 1);
  }
  if (host.empty()) return InvalidArgument("the host is missing");
  // gRPC knows these two services even in an image without /etc/services.
  if (port.empty() || port == "https") port = "443";
  if (port == "http") port = "80";
  return ListenAddress{ListenAddress::Kind::kTcp, std::string(host), std::string(port)};
}

}  // namespace

Result<ListenAddress> ParseListenAddress(std::string_view text) {
  if (SkipPrefix(&text, "dns:")) {
    text.remove_prefix(std::min(text.find_first_not_of('/'), text.size()));
  }
  const std::string decoded = PercentDecode(text);
  std::string_view rest = decoded;
  if (SkipPrefix(&rest, "unix:")) {
    return ListenAddress{ListenAddress::Kind::kUnix, std::string(rest), ""};
  }
  if (SkipPrefix(&rest, "unix-abstract:")) {
    return ListenAddress{ListenAddress::Kind::kUnixAbstract, std::string(rest), ""};
  }
  return ParseTcpAddress(rest);
}

}  // namespace etalon::rpc
