// Local files, for the directory store and for the temporary files of the S3 store.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "backup/byte_stream.h"
#include "common/status.h"
#include "env/posix/fd.h"

namespace etalon::backup {

// As ErrnoStatus, but a missing permission or a read-only file system is PERMISSION_DENIED.
Status FileFailure(int error, std::string_view action, const std::string& path);

// Creates or replaces the file `path` below `root`, and the directories between them. Only their
// owner can access them. Nothing is synced, and after a failure the file is absent.
Result<Fd> WriteFileBelow(const std::string& root, const std::string& path,
                          const ByteSource& content);

// For an open file. A bad sector or a checksum error of the file system is DATA_LOSS.
Status ReadFailure(int error, const std::string& path);

// NOT_FOUND if it is missing. DATA_LOSS as above, or if it exceeds `max_bytes` or is no regular
// file.
Status ReadFileInPieces(const std::string& path, std::uint64_t max_bytes, const ByteSink& sink);

// The DATA_LOSS of an object that exceeds its limit.
Status ObjectTooLarge(const std::string& name, std::uint64_t size, std::uint64_t max_bytes);

}  // namespace etalon::backup
