#pragma once

#include <memory>
#include <string>

#include "backup/object_store.h"
#include "backup/stores/encryption_key.h"

namespace etalon::backup {

// Returns a store that keeps its objects encrypted below `directory` of `inner`. Its names and
// sizes are those before encryption. An object that cannot be decrypted is DATA_LOSS, so the
// directory must only ever be used with this key.
std::unique_ptr<ObjectStore> NewEncryptedStore(std::unique_ptr<ObjectStore> inner,
                                               std::string directory, EncryptionKey key);

}  // namespace etalon::backup
