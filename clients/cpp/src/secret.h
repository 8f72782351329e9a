// Reads and checks the files of a user's Secret. Files may have a byte order mark, CRLF line
// ends and surrounding white space. Errors name the file and never quote it.
#pragma once

#include <string>
#include <vector>

#include "etalon/client.h"
#include "etalon/result.h"

namespace etalon::client::internal {

struct Secret {
  std::string trust;  // PEM
  std::string server_name;
  std::string authorization;  // The metadata of that name. Empty with a certificate.
  std::string certificate;    // PEM. Empty with a password.
  std::string key;

  bool operator==(const Secret&) const = default;
};

// The source never mixes two versions of a directory that is replaced meanwhile.
SecretSource DirectorySource(const std::string& directory);
Result<Secret> ReadSecret(const SecretSource& source, bool after_failure);
Result<std::vector<std::string>> ReadSecretAddresses(const std::string& directory);

}  // namespace etalon::client::internal
