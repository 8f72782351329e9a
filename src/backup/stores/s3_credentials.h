#pragma once

#include <string>

#include "backup/stores/s3_options.h"
#include "common/status.h"

namespace etalon::backup {

struct S3Credentials {
  // Both are empty only if ambient credentials are allowed.
  std::string key_id;         // AWS_ACCESS_KEY_ID
  std::string secret_key;     // AWS_SECRET_ACCESS_KEY
  std::string session_token;  // AWS_SESSION_TOKEN, optional
  std::string trust;          // ca.crt, optional
};

// INVALID_ARGUMENT if they are missing or malformed. No message contains a value.
Result<S3Credentials> ReadS3Credentials(const S3Options& options);

}  // namespace etalon::backup
