// Follows the Lua modules in the directory that spec.functionsConfigMapRef names.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "operator/plan/function_source.h"

namespace etalon::controller {

class FunctionDirectory {
 public:
  // Relative names start from the directory of the manifest.
  explicit FunctionDirectory(const std::filesystem::path& manifest)
      : base_(manifest.parent_path()) {}

  // Reads the directory `ref`, or none if that is empty. True if source() has changed. A new `ref`
  // is read at once. Later edits count once two consecutive polls agree, so that a file that is
  // being written is not taken for complete.
  bool Poll(const std::string& ref);
  // Null if there is no directory to read.
  const std::shared_ptr<const FunctionSource>& source() const { return source_; }

 private:
  struct FileStamp {
    std::uint64_t inode = 0;
    std::size_t bytes = 0;
    std::int64_t changed_seconds = 0;
    std::int64_t changed_nanos = 0;

    bool operator==(const FileStamp&) const = default;
  };
  struct Listing {
    std::map<std::string, FileStamp> files;  // By name.
    std::string reason;                      // As in FunctionSource.
    std::string message;

    bool operator==(const Listing&) const = default;
  };

  Listing List(const std::string& ref) const;
  FunctionSource Read(const std::string& ref, const Listing& listing) const;

  const std::filesystem::path base_;
  Listing polled_;  // By the last poll.
  Listing read_;    // When `source_` was read.
  std::shared_ptr<const FunctionSource> source_;
};

}  // namespace etalon::controller
