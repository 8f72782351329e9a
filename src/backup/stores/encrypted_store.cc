#include "backup/stores/encrypted_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/stores/content_cipher.h"
#include "backup/stores/name_cipher.h"
#include "common/check.h"

namespace etalon::backup {
namespace {

// Translates between the objects of the caller and those of the inner store. An invalid path stays
// invalid, so the inner store rejects it.
struct EncryptedTree {
  std::string StoredDirectory(const std::string& directory) const {
    return directory.empty() ? root : root + "/" + directory;
  }

  std::string StoredPath(const std::string& path) const {
    const std::size_t name = path.rfind('/') + 1;
    return root + "/" + path.substr(0, name) + EncryptName(key, path.substr(name));
  }

  ObjectInfo Listed(const ObjectInfo& stored) const {
    if (stored.is_directory) return stored;
    return {.name = DecryptName(key, stored.name), .size = DecryptedSize(stored.size)};
  }

  std::string root;
  EncryptionKey key;
};

class EncryptedUploads final : public Uploads {
 public:
  EncryptedUploads(const EncryptedTree& tree, ObjectStore& inner)
      : tree_(tree), inner_(inner.StartUploads()) {}

  Status Add(const std::string& path, std::string_view bytes) override {
    const auto encrypt = [&](const ByteSink& sink) {
      return EncryptContent(tree_.key, path, SourceOf(bytes), sink);
    };
    ETALON_ASSIGN_OR_RETURN(const std::string stored,
                            ReadAll(encrypt, EncryptedSize(bytes.size())));
    return inner_->Add(tree_.StoredPath(path), stored);
  }

  Status Adopt(const std::string& path) override { return inner_->Adopt(tree_.StoredPath(path)); }
  Status Finish() override { return inner_->Finish(); }

 private:
  const EncryptedTree& tree_;
  const std::unique_ptr<Uploads> inner_;
};

class EncryptedDownloads final : public Downloads {
 public:
  EncryptedDownloads(const EncryptedTree& tree, ObjectStore& inner, std::vector<ObjectInfo> objects)
      : tree_(tree) {
    for (ObjectInfo& object : objects) {
      paths_.push_back(object.name);
      object = {.name = tree.StoredPath(object.name), .size = EncryptedSize(object.size)};
    }
    inner_ = inner.StartDownloads(std::move(objects));
  }

  Result<std::string> Next() override {
    ETALON_RETURN_IF_ERROR(failure_);
    ETALON_CHECK(next_ < paths_.size(), "all objects have been read");
    const std::string& path = paths_[next_++];
    Result<std::string> stored = inner_->Next();
    if (!stored.ok()) {
      const Code code = stored.status().code();
      if (code != Code::kNotFound && code != Code::kDataLoss) failure_ = stored.status();
      return stored;
    }
    const auto decrypt = [&](const ByteSink& sink) {
      return DecryptContent(tree_.key, path, tree_.StoredPath(path), SourceOf(*stored), sink);
    };
    return ReadAll(decrypt, stored->size());
  }

 private:
  const EncryptedTree& tree_;
  std::vector<std::string> paths_;
  std::size_t next_ = 0;
  // After this failure the inner position is unknown, and a wrong path would look like damage.
  Status failure_;
  std::unique_ptr<Downloads> inner_;
};

class EncryptedStore final : public ObjectStore {
 public:
  EncryptedStore(std::unique_ptr<ObjectStore> inner, EncryptedTree tree)
      : inner_(std::move(inner)), tree_(std::move(tree)) {}

  std::string Describe() const override { return inner_->Describe(); }

  Result<std::vector<ObjectInfo>> List(const std::string& directory) override {
    ETALON_ASSIGN_OR_RETURN(std::vector<ObjectInfo> objects,
                            inner_->List(tree_.StoredDirectory(directory)));
    for (ObjectInfo& object : objects) object = tree_.Listed(object);
    std::ranges::sort(objects, {}, &ObjectInfo::name);
    return objects;
  }

  Status ForEachObject(const std::string& directory, const ObjectVisitor& visit) override {
    return inner_->ForEachObject(tree_.StoredDirectory(directory), [&](const ObjectInfo& stored) {
      return visit(tree_.Listed(stored));
    });
  }

  Status Read(const std::string& path, std::uint64_t max_bytes, const ByteSink& sink) override {
    const std::string stored = tree_.StoredPath(path);
    const auto read = [&](const ByteSink& decrypt) {
      return inner_->Read(stored, EncryptedSize(max_bytes), decrypt);
    };
    return DecryptContent(tree_.key, path, stored, read, sink);
  }

  Status Write(const std::string& path, const ByteSource& content) override {
    return inner_->Write(tree_.StoredPath(path), [&](const ByteSink& sink) {
      return EncryptContent(tree_.key, path, content, sink);
    });
  }

  Status Touch(const std::string& path) override { return inner_->Touch(tree_.StoredPath(path)); }

  Status Delete(const std::vector<std::string>& paths) override {
    std::vector<std::string> stored;
    stored.reserve(paths.size());
    for (const std::string& path : paths) stored.push_back(tree_.StoredPath(path));
    return inner_->Delete(stored);
  }

  std::unique_ptr<Uploads> StartUploads() override {
    return std::make_unique<EncryptedUploads>(tree_, *inner_);
  }

  std::unique_ptr<Downloads> StartDownloads(std::vector<ObjectInfo> objects) override {
    return std::make_unique<EncryptedDownloads>(tree_, *inner_, std::move(objects));
  }

 private:
  const std::unique_ptr<ObjectStore> inner_;
  const EncryptedTree tree_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewEncryptedStore(std::unique_ptr<ObjectStore> inner,
                                               std::string directory, EncryptionKey key) {
  return std::make_unique<EncryptedStore>(
      std::move(inner), EncryptedTree{.root = std::move(directory), .key = std::move(key)});
}

}  // namespace etalon::backup
