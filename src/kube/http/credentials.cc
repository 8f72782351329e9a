#include "kube/http/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string_view>

#include "common/address.h"
#include "env/posix/errno_status.h"

namespace etalon::kube {
namespace {

constexpr std::uintmax_t kLongestFile = 1 << 20;

bool IsVisible(char c) { return c > ' ' && c < 0x7f; }

}  // namespace

Result<std::string> TextSource::Read() const {
  if (path.empty()) return text;
  const std::string what = fmt::format("{}: {}", field, path);
  std::error_code failed;
  const std::uintmax_t size = std::filesystem::file_size(path, failed);
  if (failed) return ErrnoStatus(failed.value(), what);
  if (size > kLongestFile) return InvalidArgument(what + ": is longer than 1 MiB");
  std::ifstream file(path, std::ios::binary);
  if (!file.is_open()) return ErrnoStatus(errno, what);
  return std::string(std::istreambuf_iterator<char>(file), {});
}

Result<ServerUrl> ParseServer(const std::string& url) {
  // The address is not quoted before it is known to hold no password.
  if (url.find('@') != std::string::npos) {
    return InvalidArgument("server: the URL must not contain a user name or password");
  }
  ServerUrl parsed;
  std::string_view rest = url;
  if (rest.starts_with("https://")) {
    rest.remove_prefix(8);
  } else if (rest.starts_with("http://")) {
    parsed.tls = false;
    rest.remove_prefix(7);
  } else {
    return InvalidArgument(fmt::format("server: must begin with https:// or http://: {}", url));
  }
  std::string authority(rest.substr(0, rest.find('/')));
  parsed.path = rest.substr(authority.size());
  if (authority.ends_with(']') || authority.find(':') == std::string::npos)
    authority += parsed.tls ? ":443" : ":80";
  const Result<HostPort> address = SplitHostPort(authority);
  if (!address.ok() || address->port == 0 || !std::all_of(url.begin(), url.end(), IsVisible) ||
      url.find_first_of("?#") != std::string::npos) {
    return InvalidArgument(fmt::format("server: is not a valid server URL: {}", url));
  }
  parsed.host = address->host;
  parsed.port = address->port;
  return parsed;
}

Result<std::string> ReadToken(const Credentials& credentials) {
  if (credentials.token.empty()) return std::string();
  ETALON_ASSIGN_OR_RETURN(const std::string text, credentials.token.Read());
  constexpr std::string_view kSpace = " \t\r\n";
  const std::size_t begin = text.find_first_not_of(kSpace);
  const std::string& field = credentials.token.field;
  if (begin == std::string::npos) return InvalidArgument(field + ": is empty");
  std::string token = text.substr(begin, text.find_last_not_of(kSpace) - begin + 1);
  // A line break would let the file write headers of its own.
  if (!std::all_of(token.begin(), token.end(), IsVisible)) {
    return InvalidArgument(field + ": contains a space or a character that is invalid in a token");
  }
  return token;
}

Status CheckCredentials(const Credentials& credentials) {
  ETALON_ASSIGN_OR_RETURN(const ServerUrl url, ParseServer(credentials.server));
  if (url.tls && credentials.check == ServerCheck::kCertificate && credentials.ca.empty()) {
    return InvalidArgument(
        "certificate-authority: is missing; it is required to verify the server");
  }
  if (credentials.client_certificate.empty() != credentials.client_key.empty()) {
    return InvalidArgument("client-certificate and client-key: set both or neither");
  }
  for (const TextSource* source :
       {&credentials.ca, &credentials.client_certificate, &credentials.client_key}) {
    ETALON_RETURN_IF_ERROR(source->Read().status());
  }
  return ReadToken(credentials).status();
}

Result<Credentials> InClusterCredentials(const std::string& host, const std::string& port,
                                         const std::string& directory) {
  if (host.empty() || port.empty()) {
    return FailedPrecondition(
        Reason::kNone,
        "not running in a Kubernetes pod: KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is "
        "not set; outside a cluster, specify a kubeconfig");
  }
  Credentials credentials;
  // Every cluster's certificate holds this name, and an IPv6 address makes no valid Host header
  // (see rest_transport.cc).
  const bool ipv6 = host.find(':') != std::string::npos;
  credentials.server = fmt::format("https://{}:{}", ipv6 ? "kubernetes.default.svc" : host, port);
  credentials.ca = {.field = "CA of the service account", .path = directory + "/ca.crt"};
  credentials.token = {.field = "token of the service account", .path = directory + "/token"};
  ETALON_RETURN_IF_ERROR(CheckCredentials(credentials));
  return credentials;
}

}  // namespace etalon::kube
