// The fixture for the procedures of docs/operate/point-in-time-recovery.md.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/child_process.h"
#include "tests/collection/collection.h"
#include "tests/collection/ledger.h"

namespace etalon::e2e {

// An etalonctl that runs until it ends by itself, is stopped, or this object is destroyed.
class BackgroundCtl {
 public:
  BackgroundCtl(const Collection& collection, const std::vector<std::string>& arguments);
  BackgroundCtl(const BackgroundCtl&) = delete;
  BackgroundCtl& operator=(const BackgroundCtl&) = delete;
  ~BackgroundCtl();

  void Signal(int number) const { controller::SendSignal(process_, number); }
  bool running() const { return controller::IsAlive(process_); }
  // Waits for the exit code.
  int Wait();
  std::string Log() const { return ReadText(files_.path() + "/log"); }

 private:
  const Collection& collection_;
  TempDir files_;
  controller::ProcessId process_;
};

class ArchiveFixture : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;
  static constexpr int kBuckets = 16;

  static std::string TimeText(std::int64_t unix_millis);
  std::string Path(const std::string& name) const { return files_.path() + "/" + name; }

  // Inserts the location and its options after the command.
  Words At(Words command, const Words& more = {}) const;
  // Runs etalonctl, and expects the exit code and the text.
  std::string Ctl(const Words& arguments, int code = 0, const std::string& text = "") const;
  // The first entry of `backup list --archive`, or null.
  nlohmann::json Archive() const;
  // Waits until a window reaches beyond the present, and returns the time of the call.
  std::int64_t AwaitArchived() const;
  CustomerRecords ExportState(const Words& target) const;
  // The files below a directory of this name in `root`.
  static std::set<std::filesystem::path> FilesOf(const std::string& root, const std::string& name);
  // Returns a new collection that waits for `etalonctl restore`.
  static std::unique_ptr<Collection> StartRestoreTarget();

  TempDir files_;
  Words location_ = {Path("backups")};
  std::unique_ptr<Collection> collection_;
};

}  // namespace etalon::e2e
