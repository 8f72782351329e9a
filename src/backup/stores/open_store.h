#pragma once

#include <memory>
#include <string>

#include "backup/object_store.h"
#include "backup/stores/s3_options.h"
#include "common/status.h"

namespace etalon::backup {

// Opens a directory or s3://BUCKET/PREFIX. With `create`, a missing directory is created.
// INVALID_ARGUMENT for any other URL, and for a directory with S3 options.
Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& location, S3Options s3,
                                               bool create);

}  // namespace etalon::backup
