#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "backup/object_store.h"
#include "backup/stores/s3_options.h"
#include "common/status.h"

namespace etalon::backup {

inline constexpr std::string_view kS3Scheme = "s3://";

// Checks `url`, which is s3://BUCKET or s3://BUCKET/PREFIX, the options and the credentials, but
// sends no request. The store never creates a bucket. In $TMPDIR, each Uploads keeps about 128 MiB
// and each Downloads about 64 MiB.
Result<std::unique_ptr<ObjectStore>> OpenS3Store(const std::string& url, S3Options options);

}  // namespace etalon::backup
