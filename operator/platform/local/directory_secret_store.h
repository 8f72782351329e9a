// Secrets as directories. Those that it writes have the layout of a Secret that a kubelet has
// mounted, so that all files change at once:
//
//   NAME/FILE -> ..data/FILE
//   NAME/..data -> ..etalon-VERSION
//   NAME/..etalon-VERSION/FILE
//
// Directories have mode 0700 and files 0600. Anything with another layout is a foreign Secret.
// Callbacks run from within the calls, and writes are durable by then.
#pragma once

#include <string>
#include <utility>

#include "operator/security/secret_store.h"

namespace etalon::controller {

class DirectorySecretStore final : public SecretStore {
 public:
  // `root` is created by the first Put.
  explicit DirectorySecretStore(std::string root) : root_(std::move(root)) {}

  void Get(const std::string& name, UniqueFunction<void(Result<StoredSecret>)> done) override {
    done(Read(name));
  }
  void Put(const std::string& name, const security::Files& files, const std::string& version,
           UniqueFunction<void(Result<std::string>)> done) override {
    done(Write(name, files, version));
  }
  void Delete(const std::string& name, const std::string& version,
              UniqueFunction<void(Status)> done) override {
    done(Remove(name, version));
  }

 private:
  Result<StoredSecret> Read(const std::string& name) const;
  Result<std::string> Write(const std::string& name, const security::Files& files,
                            const std::string& version) const;
  Status Remove(const std::string& name, const std::string& version) const;

  const std::string root_;
};

}  // namespace etalon::controller
