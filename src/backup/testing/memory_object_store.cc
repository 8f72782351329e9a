#include "backup/testing/memory_object_store.h"

#include <cstddef>

namespace etalon::backup {
namespace {

class MemoryUploads final : public Uploads {
 public:
  explicit MemoryUploads(ObjectStore& store) : store_(store) {}

  Status Add(const std::string& path, std::string_view bytes) override {
    if (failure_.ok()) failure_ = store_.Put(path, bytes.substr(0, bytes.size() / 2));
    pending_[path] = bytes;
    return failure_;
  }

  Status Finish() override {
    for (const auto& [path, bytes] : pending_) {
      if (failure_.ok()) failure_ = store_.Put(path, bytes);
    }
    return failure_;
  }

 private:
  ObjectStore& store_;
  MemoryObjectStore::Objects pending_;
  Status failure_;
};

class MemoryDownloads final : public Downloads {
 public:
  MemoryDownloads(ObjectStore& store, std::vector<ObjectInfo> objects)
      : store_(store), objects_(std::move(objects)) {}

  Result<std::string> Next() override {
    const ObjectInfo& object = objects_.at(next_++);
    return store_.Get(object.name, object.size);
  }

 private:
  ObjectStore& store_;
  const std::vector<ObjectInfo> objects_;
  std::size_t next_ = 0;
};

}  // namespace

Result<std::vector<ObjectInfo>> MemoryObjectStore::List(const std::string& directory) {
  ETALON_RETURN_IF_ERROR(Before("List", directory));
  const std::string prefix = directory.empty() ? "" : directory + "/";
  std::vector<ObjectInfo> children;
  for (auto it = objects_.lower_bound(prefix);
       it != objects_.end() && it->first.starts_with(prefix); ++it) {
    const std::size_t slash = it->first.find('/', prefix.size());
    const bool nested = slash != std::string::npos;
    std::string name = it->first.substr(prefix.size(), slash - prefix.size());
    if (!children.empty() && children.back().name == name) continue;
    children.push_back({std::move(name), nested ? 0 : it->second.size(), nested});
  }
  return children;
}

Status MemoryObjectStore::ForEachObject(const std::string& directory, const ObjectVisitor& visit) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> children, List(directory));
  for (const ObjectInfo& child : children) {
    if (!child.is_directory) ETALON_RETURN_IF_ERROR(visit(child));
  }
  return OkStatus();
}

Status MemoryObjectStore::Read(const std::string& path, std::uint64_t max_bytes,
                               const ByteSink& sink) {
  ETALON_RETURN_IF_ERROR(Before("Get", path));
  const auto found = objects_.find(path);
  if (found == objects_.end()) return NotFound(path + " does not exist");
  if (found->second.size() > max_bytes) return DataLoss(path + " is too large");
  const std::string_view bytes = found->second;
  ETALON_RETURN_IF_ERROR(sink(bytes.substr(0, bytes.size() / 2)));
  return sink(bytes.substr(bytes.size() / 2));
}

Status MemoryObjectStore::Write(const std::string& path, const ByteSource& content) {
  ETALON_RETURN_IF_ERROR(Before("Put", path));
  ETALON_ASSIGN_OR_RETURN(objects_[path], ReadAll(content));
  return OkStatus();
}

Status MemoryObjectStore::Touch(const std::string& path) {
  ETALON_RETURN_IF_ERROR(Before("Touch", path));
  objects_[path].clear();
  return OkStatus();
}

Status MemoryObjectStore::Delete(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    ETALON_RETURN_IF_ERROR(Before("Delete", path));
    objects_.erase(path);
  }
  return OkStatus();
}

std::unique_ptr<Uploads> MemoryObjectStore::StartUploads() {
  return std::make_unique<MemoryUploads>(*this);
}

std::unique_ptr<Downloads> MemoryObjectStore::StartDownloads(std::vector<ObjectInfo> objects) {
  return std::make_unique<MemoryDownloads>(*this, std::move(objects));
}

}  // namespace etalon::backup
