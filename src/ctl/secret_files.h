// The files of a user's Secret.
#pragma once

#include <string>
#include <vector>

#include "common/status.h"
#include "security/credentials.h"

namespace etalon::ctl {

// The operator's name for the Secret of `user`. INVALID_ARGUMENT if no user can have that name.
Result<std::string> SecretNameOf(const std::string& collection, const std::string& user);

// The result never mixes two versions of a directory that is replaced meanwhile. NOT_FOUND if the
// directory cannot be read.
Result<security::Files> ReadSecretDirectory(const std::string& directory);

// The routers in the file `address`, and in `service-address` if it exists.
Result<std::vector<std::string>> RoutersOfSecret(const security::Files& files);

// The inverse of security::ParseClientCredentials.
security::Files FilesOfCredentials(const security::ClientCredentials& credentials);

}  // namespace etalon::ctl
