#include "common/address.h"

#include <fmt/format.h>

#include <charconv>

namespace etalon {

std::string JoinHostPort(std::string_view host, std::uint16_t port) {
  if (host.find(':') != std::string_view::npos) return fmt::format("[{}]:{}", host, port);
  return fmt::format("{}:{}", host, port);
}

Result<HostPort> SplitHostPort(std::string_view address) {
  const auto invalid = [address] {
    return InvalidArgument(fmt::format(
        "'{}' is not a valid address: use host:port, such as 127.0.0.1:7100 or [::1]:7100",
        address));
  };
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return invalid();
  std::string_view host = address.substr(0, colon);
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (host.empty() || host.find_first_of(bracketed ? "[]" : "[]:") != std::string_view::npos)
    return invalid();
  std::uint16_t port = 0;
  const char* const end = address.data() + address.size();
  const auto parsed = std::from_chars(address.data() + colon + 1, end, port);
  if (parsed.ec != std::errc() || parsed.ptr != end) return invalid();
  return HostPort{std::string(host), port};
}

}  // namespace etalon
