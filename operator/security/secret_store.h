// Where the Secrets of one collection are kept. There is no listing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/status.h"
#include "common/unique_function.h"
#include "security/credentials.h"

namespace etalon::controller {

struct StoredSecret {
  enum Owner : std::uint8_t {
    kAbsent,   // The store has said that there is none.
    kOurs,     // Put made it for this collection.
    kForeign,  // Anything else, such as a supplied Secret. It is read, but never changed.
  };
  Owner owner = kAbsent;
  security::Files files = {};
  std::string version = {};  // Opaque, and different after each change. Empty only if absent.

  bool operator==(const StoredSecret&) const = default;
};

struct SecretWrite {
  std::string name;
  std::optional<security::Files> files;  // nullopt deletes the Secret.
  std::string version;                   // Of the Secret that the decision is based on.
};

// `done` runs exactly once, within a deadline, on the executor or from within the call. It is safe
// to run it, or to drop it, after the keeper is gone. An error means that there was no usable
// response: the Secret may exist, and a write may have happened. No error contains a file's data.
class SecretStore {
 public:
  virtual ~SecretStore() = default;

  // Reads the current Secret, never a cached one.
  virtual void Get(const std::string& name, UniqueFunction<void(Result<StoredSecret>)> done) = 0;
  // Replaces all files at once and returns the new version. An empty `version` creates the Secret.
  // Fails if it exists then, or otherwise if it does not have that version.
  virtual void Put(const std::string& name, const security::Files& files,
                   const std::string& version, UniqueFunction<void(Result<std::string>)> done) = 0;
  // Fails if the Secret has another version. Succeeds if it is absent.
  virtual void Delete(const std::string& name, const std::string& version,
                      UniqueFunction<void(Status)> done) = 0;
};

}  // namespace etalon::controller
