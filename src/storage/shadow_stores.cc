#include "storage/shadow_stores.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <limits>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "env/posix/errno_status.h"

namespace etalon::storage {
namespace {

namespace fs = std::filesystem;

class ShadowFactory final : public store::StoreFactory {
 public:
  ShadowFactory(fs::path original, fs::path shadow, std::unique_ptr<store::StoreFactory> stores)
      : original_(std::move(original)), shadow_(std::move(shadow)), stores_(std::move(stores)) {}
  ShadowFactory(const ShadowFactory&) = delete;
  ShadowFactory& operator=(const ShadowFactory&) = delete;
  ~ShadowFactory() override {
    std::error_code ignored;
    fs::remove_all(shadow_, ignored);
  }

  Result<std::unique_ptr<store::Store>> Open(std::string_view dir, store::OpenMode mode) override {
    try {
      fs::remove_all(shadow_ / dir);
      fs::create_directories(shadow_ / dir);
      for (const fs::directory_entry& file : fs::directory_iterator(original_ / dir)) {
        const std::string name = file.path().filename();
        if (name.ends_with(".sst") || name.ends_with(".meta") || name == "CURRENT" ||
            name.starts_with("MANIFEST-")) {
          fs::create_symlink(fs::absolute(file.path()), shadow_ / dir / name);
        }
      }
    } catch (const fs::filesystem_error& failure) {
      return Internal(failure.what());
    }
    return stores_->Open(dir, mode);
  }

 private:
  const fs::path original_;
  const fs::path shadow_;
  const std::unique_ptr<store::StoreFactory> stores_;
};

}  // namespace

Result<Fd> LockForReading(const std::string& dir) {
  const std::string path = dir + "/LOCK";
  Fd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd && errno != ENOENT) return ErrnoStatus(errno, "opening " + path);
  if (!fd || ::flock(fd.get(), LOCK_SH | LOCK_NB) == 0) return fd;
  if (errno != EWOULDBLOCK) return ErrnoStatus(errno, "locking " + path);
  return FailedPrecondition(Reason::kNone,
                            "the directory " + dir + " is in use by a running storage");
}

Result<std::unique_ptr<store::StoreFactory>> NewShadowFactory(Executor& core,
                                                              store::RocksDbOptions options) {
  constexpr char kName[] = "etalon-salvage-XXXXXX";
  std::error_code no_directory;
  std::string shadow = fs::temp_directory_path(no_directory) / kName;
  // The root file system of a pod is read-only.
  if (no_directory || ::mkdtemp(shadow.data()) == nullptr) {
    shadow = fs::path("/dev/shm") / kName;
    if (::mkdtemp(shadow.data()) == nullptr)
      return ErrnoStatus(errno, "creating a temporary directory in $TMPDIR or /dev/shm");
  }
  const std::string original = std::exchange(options.root, shadow);
  options.auto_compactions = false;
  options.copy_table_metadata = false;
  options.idle_after = Duration::zero();
  options.reclaim_bytes = std::numeric_limits<std::uint64_t>::max();
  return std::unique_ptr<store::StoreFactory>(std::make_unique<ShadowFactory>(
      original, shadow, store::NewRocksDbFactory(core, std::move(options))));
}

}  // namespace etalon::storage
