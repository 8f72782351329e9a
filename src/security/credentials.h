// The files of a security directory or Secret, and their checked contents.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/status.h"
#include "security/certificate.h"
#include "security/identity.h"
#include "security/policy.h"

namespace etalon::security {

// The contents of a directory or a Secret, by file name.
using Files = std::map<std::string, std::string>;

inline constexpr char kTrustFile[] = "ca.crt";
inline constexpr char kCertificateFile[] = "tls.crt";
inline constexpr char kKeyFile[] = "tls.key";
inline constexpr char kPolicyFile[] = "security.json";  // Storages and routers only.
// A user's Secret has these, kTrustFile, and either a password or a certificate and its key.
inline constexpr char kAddressFile[] = "address";  // Comma-separated host:port of the routers.
inline constexpr char kServiceAddressFile[] = "service-address";  // On Kubernetes only.
inline constexpr char kServerNameFile[] = "server-name";
inline constexpr char kUsernameFile[] = "username";
inline constexpr char kPasswordFile[] = "password";

// In a mounted Secret, each file is a link through this link, which is replaced with each change.
inline constexpr char kRevisionLink[] = "..data";

// Reads the regular files of `directory` whose names do not start with a dot, up to 4 MiB in all.
// It starts again if kRevisionLink changes meanwhile, so that a key matches its certificate.
Result<Files> ReadFiles(const std::string& directory);

// What a process needs to call storages and routers over TLS.
struct ClientCredentials {
  std::string realm;
  std::string trust;             // PEM
  std::string certificate = {};  // PEM. It is empty with a password.
  std::string key = {};
  std::string user = {};  // Set only with a password.
  std::string password = {};

  bool operator==(const ClientCredentials&) const = default;
};

// Null means plaintext.
using SharedCredentials = std::shared_ptr<const ClientCredentials>;

// From a user's Secret, or any files with a trust bundle, a certificate and its key. White space
// around one-line values is ignored. Errors name the file.
Result<ClientCredentials> ParseClientCredentials(const Files& files);

// Everything that a storage or a router runs with.
struct ServerConfig {
  ClientCredentials credentials;  // The same certificate serves and dials.
  Identity identity;
  Certificate leaf;
  Certificate issuer;
  std::vector<Certificate> trusted;
  Policy policy;
  std::string policy_digest;  // Sha256Hex of the file.
};

// The certificate and key are in NAME.crt and NAME.key if the first exists, so that replicas can
// share a Secret, and otherwise in tls.crt and tls.key. The certificate must match the key, chain
// to a trusted CA, and have the role, its server name, and either no name or `name`. An expired
// certificate is accepted here. Errors name the file.
Result<ServerConfig> ParseServerConfig(const Files& files, Role role, const std::string& name);

}  // namespace etalon::security
