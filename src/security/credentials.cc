#include "security/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/text/text_reader.h"
#include "security/crypto.h"
#include "security/text_files.h"

namespace etalon::security {
namespace {

constexpr std::size_t kMaxFilesBytes = 4u << 20;

template <class T>
Result<T> InFile(const std::string& name, Result<T> result) {
  if (!result.ok()) return result.status().Annotate(name);
  return result;
}

Result<std::vector<Certificate>> CertificateFile(const Files& files, const std::string& name) {
  ETALON_ASSIGN_OR_RETURN(const std::string pem, TextFile(files, name));
  return InFile(name, ParseCertificates(pem));
}

std::string JoinPem(const std::vector<Certificate>& certificates) {
  std::string pem;
  for (const Certificate& certificate : certificates) pem += certificate.pem;
  return pem;
}

struct OwnCertificate {
  Certificate leaf;
  Identity identity;
};

// Reads STEM.crt and STEM.key into `credentials`.
Result<OwnCertificate> ReadKeyPair(const Files& files, const std::string& stem,
                                   ClientCredentials* credentials) {
  const std::string name = stem + ".crt";
  ETALON_ASSIGN_OR_RETURN(const std::vector<Certificate> chain, CertificateFile(files, name));
  ETALON_ASSIGN_OR_RETURN(credentials->key, TextFile(files, stem + ".key"));
  credentials->certificate = JoinPem(chain);
  ETALON_RETURN_IF_ERROR(
      CheckKeyPair(credentials->certificate, credentials->key).Annotate(stem + ".key"));
  const std::optional<Identity>& identity = chain.front().identity;
  if (!identity) {
    return InvalidArgument(
        name + ": the certificate needs one URI of the form etalon://NAME.NAMESPACE/ROLE[/NAME]");
  }
  credentials->realm = identity->realm;
  return OwnCertificate{chain.front(), *identity};
}

Result<Files> ReadEachFile(const std::string& directory) {
  namespace fs = std::filesystem;
  Files files;
  std::size_t total = 0;
  std::error_code error;
  for (fs::directory_iterator it(directory, error); !error && it != fs::directory_iterator();
       it.increment(error)) {
    const std::string name = it->path().filename();
    std::error_code no_size;  // Only regular files have one.
    const std::size_t size = fs::file_size(it->path(), no_size);
    if (name.starts_with(".") || no_size) continue;
    total += size;
    if (total > kMaxFilesBytes) {
      return InvalidArgument("the files in " + directory + " exceed the limit of 4 MiB");
    }
    std::ifstream in(it->path(), std::ios::binary);
    if (!in) return NotFound("cannot read " + it->path().string());
    // The file may have been replaced by a longer one since its size was taken.
    std::string& contents = files[name];
    for (char byte = 0; contents.size() <= kMaxFilesBytes && in.get(byte);) contents += byte;
  }
  if (error) return NotFound(fmt::format("cannot read {}: {}", directory, error.message()));
  return files;
}

}  // namespace

Result<std::string> TextFile(const Files& files, const std::string& name) {
  const auto found = files.find(name);
  if (found == files.end()) return InvalidArgument("the file " + name + " is missing");
  ETALON_ASSIGN_OR_RETURN(auto reader,
                          text::TextReader::Open(text::MemorySource(found->second), name));
  return reader.ReadAll(kMaxFilesBytes);
}

Result<std::string> OneLineFile(const Files& files, const std::string& name) {
  constexpr std::string_view kSpace = " \t\r\n";
  ETALON_ASSIGN_OR_RETURN(const std::string line, TextFile(files, name));
  const std::size_t first = line.find_first_not_of(kSpace);
  if (first == std::string::npos) return InvalidArgument("the file " + name + " is empty");
  return line.substr(first, line.find_last_not_of(kSpace) + 1 - first);
}

Result<Files> ReadFiles(const std::string& directory) {
  constexpr int kAttempts = 3;
  const auto revision = [&directory] {
    std::error_code no_link;
    return std::filesystem::read_symlink(directory + "/" + kRevisionLink, no_link);
  };
  for (int attempt = 1;; ++attempt) {
    const std::filesystem::path before = revision();
    Result<Files> files = ReadEachFile(directory);
    if (revision() == before || attempt == kAttempts) return files;
  }
}

Result<ClientCredentials> ParseClientCredentials(const Files& files) {
  ClientCredentials credentials;
  ETALON_ASSIGN_OR_RETURN(const auto trusted, CertificateFile(files, kTrustFile));
  credentials.trust = JoinPem(trusted);
  if (files.contains(kPasswordFile)) {
    ETALON_ASSIGN_OR_RETURN(credentials.user, OneLineFile(files, kUsernameFile));
    ETALON_ASSIGN_OR_RETURN(credentials.password, OneLineFile(files, kPasswordFile));
    ETALON_ASSIGN_OR_RETURN(const std::string server_name, OneLineFile(files, kServerNameFile));
    ETALON_ASSIGN_OR_RETURN(credentials.realm,
                            InFile(kServerNameFile, RealmOfServerName(server_name)));
  } else if (files.contains(kCertificateFile)) {
    ETALON_RETURN_IF_ERROR(ReadKeyPair(files, "tls", &credentials).status());
  } else {
    return InvalidArgument("neither the file password nor the file tls.crt exists");
  }
  return credentials;
}

Result<ServerConfig> ParseServerConfig(const Files& files, Role role, const std::string& name) {
  ServerConfig config;
  ETALON_ASSIGN_OR_RETURN(config.trusted, CertificateFile(files, kTrustFile));
  config.credentials.trust = JoinPem(config.trusted);
  const std::string stem = files.contains(name + ".crt") ? name : "tls";
  ETALON_ASSIGN_OR_RETURN(OwnCertificate own, ReadKeyPair(files, stem, &config.credentials));
  config.leaf = std::move(own.leaf);
  config.identity = std::move(own.identity);
  ETALON_ASSIGN_OR_RETURN(config.issuer,
                          InFile(stem + ".crt", VerifyChain(config.credentials.certificate,
                                                            config.credentials.trust, {})));
  const Identity& identity = config.identity;
  if (identity.role != role || (!identity.name.empty() && identity.name != name)) {
    return InvalidArgument(fmt::format("{}.crt: the certificate is for {}, not for the {} {}", stem,
                                       UriOf(identity), RoleName(role), name));
  }
  const std::string server_name = ServerNameOf(identity.realm, role);
  if (std::ranges::count(config.leaf.dns_names, server_name) == 0) {
    return InvalidArgument(stem + ".crt: the certificate lacks the DNS name " + server_name);
  }
  ETALON_ASSIGN_OR_RETURN(const std::string policy, TextFile(files, kPolicyFile));
  ETALON_ASSIGN_OR_RETURN(config.policy, InFile(kPolicyFile, ParsePolicy(policy)));
  config.policy_digest = Sha256Hex(files.at(kPolicyFile));
  return config;
}

}  // namespace etalon::security
