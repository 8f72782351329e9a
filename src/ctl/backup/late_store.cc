#include "ctl/backup/late_store.h"

#include <cstdint>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

namespace etalon::ctl {
namespace {

class FailedTransfers final : public backup::Uploads, public backup::Downloads {
 public:
  explicit FailedTransfers(Status failure) : failure_(std::move(failure)) {}

  Status Add(const std::string& /*path*/, std::string_view /*bytes*/) override { return failure_; }
  Status Finish() override { return failure_; }
  Result<std::string> Next() override { return failure_; }

 private:
  const Status failure_;
};

class LateStore final : public backup::ObjectStore {
 public:
  LateStore(std::string description, StoreOpener open)
      : description_(std::move(description)), open_(std::move(open)) {}

  std::string Describe() const override { return description_; }

  Result<std::vector<backup::ObjectInfo>> List(const std::string& directory) override {
    ETALON_RETURN_IF_ERROR(Open());
    return store_->List(directory);
  }

  Status ForEachObject(const std::string& directory, const backup::ObjectVisitor& visit) override {
    ETALON_RETURN_IF_ERROR(Open());
    return store_->ForEachObject(directory, visit);
  }

  Status Read(const std::string& path, std::uint64_t max_bytes,
              const backup::ByteSink& sink) override {
    ETALON_RETURN_IF_ERROR(Open());
    return store_->Read(path, max_bytes, sink);
  }

  Status Write(const std::string& path, const backup::ByteSource& content) override {
    ETALON_RETURN_IF_ERROR(Open());
    return store_->Write(path, content);
  }

  Status Touch(const std::string& path) override {
    ETALON_RETURN_IF_ERROR(Open());
    return store_->Touch(path);
  }

  Status Delete(const std::vector<std::string>& paths) override {
    ETALON_RETURN_IF_ERROR(Open());
    return store_->Delete(paths);
  }

  std::unique_ptr<backup::Uploads> StartUploads() override {
    if (Status opened = Open(); !opened.ok()) return std::make_unique<FailedTransfers>(opened);
    return store_->StartUploads();
  }

  std::unique_ptr<backup::Downloads> StartDownloads(
      std::vector<backup::ObjectInfo> objects) override {
    if (Status opened = Open(); !opened.ok()) return std::make_unique<FailedTransfers>(opened);
    return store_->StartDownloads(std::move(objects));
  }

 private:
  Status Open() {
    const std::lock_guard lock(mutex_);
    if (store_) return OkStatus();
    Result<std::unique_ptr<backup::ObjectStore>> opened = open_();
    // NOT_FOUND would be taken for a missing object.
    if (!opened.ok()) return Unavailable(Reason::kNone, opened.status().message());
    store_ = *std::move(opened);
    return OkStatus();
  }

  const std::string description_;
  const StoreOpener open_;
  std::mutex mutex_;
  std::unique_ptr<backup::ObjectStore> store_;  // It never changes once it is set.
};

}  // namespace

std::unique_ptr<backup::ObjectStore> OpenStoreLate(std::string description, StoreOpener open) {
  return std::make_unique<LateStore>(std::move(description), std::move(open));
}

}  // namespace etalon::ctl
