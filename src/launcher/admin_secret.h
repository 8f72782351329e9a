// The Secret of the user admin, as the operator of the local platform keeps it.
#pragma once

#include <optional>
#include <string>

#include "security/credentials.h"

namespace etalon::bench {

// Returns nullopt unless the collection in `data_dir` has that Secret and its processes accept TLS.
std::optional<std::string> AdminSecretDirectory(const std::string& data_dir);

// Null means plaintext. Returns `previous` if the credentials are the same, or if the files are
// unusable, as they can be during a rotation.
security::SharedCredentials AdminCredentials(const std::string& data_dir,
                                             const security::SharedCredentials& previous = nullptr);

}  // namespace etalon::bench
