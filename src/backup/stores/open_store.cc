#include "backup/stores/open_store.h"

#include <utility>

#include "backup/stores/directory_store.h"
#include "backup/stores/s3_store.h"

namespace etalon::backup {

Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& location, S3Options s3,
                                               bool create) {
  if (location.starts_with(kS3Scheme)) return OpenS3Store(location, std::move(s3));
  // A mistyped URL must not become a local directory, where the backup would seem to succeed.
  const std::string first = location.substr(0, location.find('/'));
  if (location.empty() || first.ends_with(':') || first.starts_with("s3:") ||
      location.find("://") != std::string::npos)
    return InvalidArgument("the location must be a directory or s3://BUCKET/PREFIX");
  if (!s3.endpoint.empty() || !s3.region.empty() || !s3.credentials_dir.empty() ||
      s3.ambient_credentials)
    return InvalidArgument("S3 options are given, but the location does not start with s3://");
  return OpenDirectoryStore(location, create);
}

}  // namespace etalon::backup
