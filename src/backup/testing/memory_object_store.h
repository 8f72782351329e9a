// An object store in memory, for unit tests and the simulator.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::backup {

// Threads: one at a time.
class MemoryObjectStore final : public ObjectStore {
 public:
  using Objects = std::map<std::string, std::string>;
  // Runs before each operation, which fails with its result and then has no effect. It may change
  // the objects, as another program would.
  using Hook = std::function<Status(std::string_view operation, const std::string& path)>;

  // Stores with the same `objects` are clients of one server.
  explicit MemoryObjectStore(Objects& objects) : objects_(objects) {}

  void SetHook(Hook hook) { hook_ = std::move(hook); }

  std::string Describe() const override { return "memory"; }
  Result<std::vector<ObjectInfo>> List(const std::string& directory) override;
  // The hook sees these as "List", "Get" and "Put".
  Status ForEachObject(const std::string& directory, const ObjectVisitor& visit) override;
  Status Read(const std::string& path, std::uint64_t max_bytes, const ByteSink& sink) override;
  Status Write(const std::string& path, const ByteSource& content) override;
  Status Touch(const std::string& path) override;
  Status Delete(const std::vector<std::string>& paths) override;
  // An upload has half of its content until Finish.
  std::unique_ptr<Uploads> StartUploads() override;
  std::unique_ptr<Downloads> StartDownloads(std::vector<ObjectInfo> objects) override;

 private:
  Status Before(std::string_view operation, const std::string& path) const {
    return hook_ ? hook_(operation, path) : OkStatus();
  }

  Objects& objects_;
  Hook hook_;
};

}  // namespace etalon::backup
