#pragma once

#include "backup/stores/s3_credentials.h"
#include "backup/stores/s3_options.h"
#include "common/status.h"

namespace etalon::backup {

// Returns `options` with the provider as rclone spells it, or with the default for the endpoint.
// It may run rclone, but sends no request.
//   INVALID_ARGUMENT     rclone does not know the provider, or the provider needs an endpoint
//   FAILED_PRECONDITION  rclone is missing, or too old for Google Cloud Storage
Result<S3Options> ResolveS3Provider(S3Options options, const S3Credentials& credentials);

}  // namespace etalon::backup
