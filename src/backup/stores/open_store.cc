#include "backup/stores/open_store.h"

#include <optional>
#include <utility>

#include "backup/stores/directory_store.h"
#include "backup/stores/encrypted_store.h"
#include "backup/stores/key_check.h"
#include "backup/stores/s3_store.h"

namespace etalon::backup {
namespace {

Result<std::unique_ptr<ObjectStore>> OpenPlainStore(const std::string& location, S3Options s3,
                                                    bool create) {
  if (location.starts_with(kS3Scheme)) return OpenS3Store(location, std::move(s3));
  // A mistyped URL must not become a local directory, where the backup would seem to succeed.
  const std::string first = location.substr(0, location.find('/'));
  if (location.empty() || first.ends_with(':') || first.starts_with("s3:") ||
      location.find("://") != std::string::npos)
    return InvalidArgument("the location must be a directory or s3://BUCKET/PREFIX");
  if (!s3.endpoint.empty() || !s3.region.empty() || !s3.credentials_dir.empty() ||
      s3.ambient_credentials || !s3.provider.empty())
    return InvalidArgument("S3 options are given, but the location does not start with s3://");
  return OpenDirectoryStore(location, create);
}

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& location, S3Options s3,
                                               bool create) {
  std::optional<EncryptionKey> key;
  if (!s3.encryption_key_file.empty()) {
    ETALON_ASSIGN_OR_RETURN(key, ReadEncryptionKey(s3.encryption_key_file));
  }
  ETALON_ASSIGN_OR_RETURN(auto store, OpenPlainStore(location, std::move(s3), create));
  ETALON_RETURN_IF_ERROR(CheckKeyOfLocation(*store, key));
  if (key) store = NewEncryptedStore(std::move(store), DirectoryOfKey(*key), *key);
  return store;
}

}  // namespace etalon::backup
