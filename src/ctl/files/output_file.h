#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "env/posix/fd.h"

struct gzFile_s;

namespace etalon::ctl {

// Output that looks complete only after Commit.
//
// A regular file is written as PATH.partial-XXXX and renamed by Commit, so PATH keeps its old
// content until then. A stream (standard output, a pipe) cannot be taken back: without Commit it
// ends with a line that is not JSON, which makes any reader fail.
class OutputFile {
 public:
  // The path "-" is standard output. A path that ends in ".gz" is compressed.
  static Result<std::unique_ptr<OutputFile>> Create(const std::string& path);
  // Writes to `fd`. If `partial` is not empty, Commit renames it to `path`.
  OutputFile(Fd fd, std::string path, std::string partial, bool compress);
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;
  ~OutputFile();

  Status Write(std::string_view bytes);
  Status Commit();

 private:
  Status WriteError(int error) const;

  Fd fd_;
  const std::string path_;
  std::string partial_;
  gzFile_s* stream_;
};

}  // namespace etalon::ctl
