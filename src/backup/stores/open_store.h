#pragma once

#include <memory>
#include <string>

#include "backup/object_store.h"
#include "backup/stores/s3_options.h"
#include "common/status.h"

namespace etalon::backup {

// Opens a directory or s3://BUCKET/PREFIX. With `create`, a missing directory is created.
// It lists the location, so it also waits and fails as ObjectStore::List does.
//   INVALID_ARGUMENT     any other URL, a directory with S3 options, or a malformed key file
//   FAILED_PRECONDITION  the encryption key, or its absence, does not fit the location
Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& location, S3Options s3,
                                               bool create);

}  // namespace etalon::backup
