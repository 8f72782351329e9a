// Compresses data files, and checks them when they are read back.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "backup/byte_stream.h"
#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::backup {

// Returns one Zstandard frame.
Result<std::string> Compress(std::string_view content);

// Turns the result of a download into the file's content. DATA_LOSS, with the path and the fault,
// if the file is missing, truncated or altered. Other failures of the store are passed on.
Result<std::string> Unpack(const Layout& layout, const DataFile& file,
                           const Result<std::string>& stored);

// Downloads and unpacks one file.
Result<std::string> ReadDataFile(ObjectStore& store, const Layout& layout, const DataFile& file);

// Stores a file of any size in the directory of `backup`, as ObjectStore::Write does. It reads
// `content` twice, because the checksum names the file.
Result<DataFile> WriteLargeFile(ObjectStore& store, const Layout& layout, const std::string& backup,
                                const ByteSource& content, std::uint64_t records);

// Reads a file of any size, with the errors of Unpack. What `sink` has received is verified only
// on success. If the file is damaged, that error takes precedence over the sink's.
Status ReadLargeFile(ObjectStore& store, const Layout& layout, const DataFile& file,
                     const ByteSink& sink);

// DATA_LOSS as in Unpack if `size` is wrong, or absent because the file is missing.
Status CheckStoredSize(const Layout& layout, const DataFile& file,
                       std::optional<std::uint64_t> size);
// Whether a failure of these functions says that the store has not found the file.
bool SaysMissing(const Status& fault);

ObjectInfo ObjectOf(const Layout& layout, const DataFile& file);

}  // namespace etalon::backup
