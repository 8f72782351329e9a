// An object store with the faults that its contract allows: slow and failing operations, outages,
// failed writes that arrive later, and listings that are not atomic.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/object_store.h"
#include "backup/testing/memory_object_store.h"
#include "env/sim/world.h"
#include "sim/backup/fiber.h"

namespace etalon::sim {

struct StoreServer {
  backup::MemoryObjectStore::Objects objects = {};
  Duration latency = {};        // The longest of most operations.
  Duration slowest_write = {};  // Of a seal.
  std::uint64_t failures = 0;   // Of 100 operations on the archive. Backups would never finish.
  SteadyTime down_until = {};
};

// One program's client. Only the fiber's body may use it.
class RoughStore final : public backup::ObjectStore {
 public:
  // `server` lives as long as the world runs.
  RoughStore(SimWorld& world, StoreServer& server, Fiber& fiber);

  std::string Describe() const override { return memory_.Describe(); }
  Result<std::vector<backup::ObjectInfo>> List(const std::string& directory) override;
  Status ForEachObject(const std::string& directory, const backup::ObjectVisitor& visit) override;
  Status Read(const std::string& path, std::uint64_t max_bytes,
              const backup::ByteSink& sink) override {
    return memory_.Read(path, max_bytes, sink);
  }
  Status Write(const std::string& path, const backup::ByteSource& content) override;
  Status Delete(const std::vector<std::string>& paths) override { return memory_.Delete(paths); }
  std::unique_ptr<backup::Uploads> StartUploads() override { return memory_.StartUploads(); }
  std::unique_ptr<backup::Downloads> StartDownloads(
      std::vector<backup::ObjectInfo> objects) override {
    return memory_.StartDownloads(std::move(objects));
  }

 private:
  Status Travel(const std::string& path, Duration longest);

  SimWorld& world_;
  StoreServer& server_;
  Fiber& fiber_;
  Random random_ = world_.random().Fork();
  backup::MemoryObjectStore memory_{server_.objects};
};

}  // namespace etalon::sim
