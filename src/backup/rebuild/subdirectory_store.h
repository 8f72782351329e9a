// A directory of an object store as a store of its own.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/object_store.h"

namespace etalon::backup {

// The directory need not exist. Threads: any.
class SubdirectoryStore final : public ObjectStore {
 public:
  // `parent` must outlive it.
  SubdirectoryStore(ObjectStore& parent, std::string directory)
      : parent_(parent), root_(std::move(directory)) {}

  std::string Describe() const override { return parent_.Describe() + "/" + root_; }
  Result<std::vector<ObjectInfo>> List(const std::string& directory) override {
    return parent_.List(PathOf(directory));
  }
  Status ForEachObject(const std::string& directory, const ObjectVisitor& visit) override {
    return parent_.ForEachObject(PathOf(directory), visit);
  }
  Status Read(const std::string& path, std::uint64_t max_bytes, const ByteSink& sink) override {
    return parent_.Read(PathOf(path), max_bytes, sink);
  }
  Status Write(const std::string& path, const ByteSource& content) override {
    return parent_.Write(PathOf(path), content);
  }
  Status Touch(const std::string& path) override { return parent_.Touch(PathOf(path)); }
  Status Delete(const std::vector<std::string>& paths) override {
    std::vector<std::string> whole = paths;
    for (std::string& path : whole) path = PathOf(path);
    return parent_.Delete(whole);
  }
  std::unique_ptr<Uploads> StartUploads() override { return std::make_unique<Nested>(*this); }
  std::unique_ptr<Downloads> StartDownloads(std::vector<ObjectInfo> objects) override {
    for (ObjectInfo& object : objects) object.name = PathOf(object.name);
    return parent_.StartDownloads(std::move(objects));
  }

 private:
  class Nested final : public Uploads {
   public:
    explicit Nested(const SubdirectoryStore& store)
        : store_(store), uploads_(store.parent_.StartUploads()) {}

    Status Add(const std::string& path, std::string_view bytes) override {
      return uploads_->Add(store_.PathOf(path), bytes);
    }
    Status Adopt(const std::string& path) override { return uploads_->Adopt(store_.PathOf(path)); }
    Status Finish() override { return uploads_->Finish(); }

   private:
    const SubdirectoryStore& store_;
    const std::unique_ptr<Uploads> uploads_;
  };

  std::string PathOf(const std::string& path) const {
    return path.empty() ? root_ : root_ + "/" + path;
  }

  ObjectStore& parent_;
  const std::string root_;
};

}  // namespace etalon::backup
