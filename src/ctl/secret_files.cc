#include "ctl/secret_files.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "common/text/text_reader.h"
#include "operator/security/secret_names.h"
#include "security/identity.h"

namespace etalon::ctl {

Result<std::string> SecretNameOf(const std::string& collection, const std::string& user) {
  if (user.empty() ||
      user.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos) {
    return InvalidArgument("'" + user +
                           "' is not a user name; use lowercase letters, digits and '-'");
  }
  return controller::UserSecretName(collection, user);
}

Result<security::Files> ReadSecretDirectory(const std::string& directory) {
  constexpr int kMaxPasses = 5;
  Result<security::Files> previous = security::ReadFiles(directory);
  for (int pass = 1; pass < kMaxPasses; ++pass) {
    Result<security::Files> files = security::ReadFiles(directory);
    if (files.ok() ? previous.ok() && *previous == *files : !previous.ok()) return files;
    previous = std::move(files);
  }
  return Unavailable(Reason::kNone, "the files keep changing");
}

Result<std::vector<std::string>> RoutersOfSecret(const security::Files& files) {
  constexpr std::size_t kMaxAddressBytes = std::size_t{1} << 20;
  if (!files.contains(security::kAddressFile))
    return InvalidArgument("the file address is missing");
  std::vector<std::string> addresses;
  for (const char* name : {security::kAddressFile, security::kServiceAddressFile}) {
    const auto file = files.find(name);
    if (file == files.end()) continue;
    ETALON_ASSIGN_OR_RETURN(auto reader,
                            text::TextReader::Open(text::MemorySource(file->second), file->first));
    ETALON_ASSIGN_OR_RETURN(std::string line, reader.ReadAll(kMaxAddressBytes));
    std::ranges::replace(line, ',', ' ');
    std::istringstream words(line);
    for (std::string address; words >> address;) addresses.push_back(address);
    if (addresses.empty()) return InvalidArgument("the file address is empty");
  }
  return addresses;
}

security::Files FilesOfCredentials(const security::ClientCredentials& credentials) {
  security::Files files = {{security::kTrustFile, credentials.trust},
                           {security::kServerNameFile,
                            security::ServerNameOf(credentials.realm, security::Role::kRouter)}};
  if (credentials.password.empty()) {
    files[security::kCertificateFile] = credentials.certificate;
    files[security::kKeyFile] = credentials.key;
  } else {
    files[security::kUsernameFile] = credentials.user;
    files[security::kPasswordFile] = credentials.password;
  }
  return files;
}

}  // namespace etalon::ctl
