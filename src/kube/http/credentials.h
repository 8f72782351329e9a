// Who we are to an API server, and how it proves who it is. No message made here holds a secret.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"

namespace etalon::kube {

// A text given as such, or by the file that holds it. Files are replaced while programs run, so
// they are read whenever the text is needed.
struct TextSource {
  std::string field = {};  // what errors call it
  std::string path = {};   // if not empty, the text is there
  std::string text = {};

  bool empty() const { return path.empty() && text.empty(); }
  Result<std::string> Read() const;
};

enum class ServerCheck : unsigned char { kCertificate, kNone };

struct Credentials {
  std::string server = {};  // see ParseServer
  ServerCheck check = ServerCheck::kCertificate;
  std::string tls_server_name = {};    // whom the certificate must be for; empty: the host
  TextSource ca = {};                  // PEM; nobody else is trusted
  TextSource client_certificate = {};  // PEM, its chain behind it; empty without one
  TextSource client_key = {};          // PEM, not encrypted
  TextSource token = {};
};

struct ServerUrl {
  bool tls = true;
  std::string host;  // an IPv6 address without its brackets
  std::uint16_t port = 0;
  std::string path;  // empty, or from its first slash on
};

// "https://10.96.0.1:443", "https://[fd00::1]", "http://127.0.0.1:8001/prefix".
Result<ServerUrl> ParseServer(const std::string& url);

// Reads everything once, so that a mistake shows when the program starts.
Status CheckCredentials(const Credentials& credentials);

// What follows "Authorization: Bearer "; empty without a token.
Result<std::string> ReadToken(const Credentials& credentials);

constexpr char kServiceAccountDirectory[] = "/var/run/secrets/kubernetes.io/serviceaccount";

// Of a pod: `host` and `port` are the values of KUBERNETES_SERVICE_HOST and
// KUBERNETES_SERVICE_PORT.
Result<Credentials> InClusterCredentials(const std::string& host, const std::string& port,
                                         const std::string& directory = kServiceAccountDirectory);

}  // namespace etalon::kube
