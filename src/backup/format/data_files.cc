#include "backup/format/data_files.h"

#include <zstd.h>

#include <cstddef>
#include <memory>

#include "security/crypto.h"
#include "security/sha256_stream.h"

namespace etalon::backup {
namespace {

// Higher levels cost several times the CPU, which a backup shares with the storages.
constexpr int kCompressionLevel = 1;
constexpr char kFileIsMissing[] = "is missing";

Status FileFault(const Layout& layout, const DataFile& file, const std::string& fault) {
  return DataLoss("the backup file " + layout.PathOf(file) + " " + fault);
}

Status WrongChecksum(const Layout& layout, const DataFile& file) {
  return FileFault(layout, file, "was altered: its checksum does not match");
}

Status CheckDownload(const Layout& layout, const DataFile& file, const Status& download,
                     std::uint64_t size) {
  if (download.code() == Code::kNotFound) return CheckStoredSize(layout, file, std::nullopt);
  if (download.code() == Code::kDataLoss) {
    return FileFault(layout, file, "was altered: " + download.message());
  }
  return download.ok() ? CheckStoredSize(layout, file, size) : download;
}

Status CheckCompression(std::size_t result) {
  if (ZSTD_isError(result) == 0) return OkStatus();
  return Internal(std::string("compression failed: ") + ZSTD_getErrorName(result));
}

Status CompressInPieces(const ByteSource& content, std::uint64_t bytes, const ByteSink& sink) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                     ZSTD_freeCCtx);
  ETALON_RETURN_IF_ERROR(CheckCompression(
      ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kCompressionLevel)));
  ETALON_RETURN_IF_ERROR(CheckCompression(ZSTD_CCtx_setPledgedSrcSize(context.get(), bytes)));
  std::string buffer(ZSTD_CStreamOutSize(), '\0');
  const auto compress = [&](std::string_view piece, ZSTD_EndDirective directive) {
    ZSTD_inBuffer in{piece.data(), piece.size(), 0};
    for (;;) {
      ZSTD_outBuffer out{buffer.data(), buffer.size(), 0};
      const std::size_t unflushed = ZSTD_compressStream2(context.get(), &out, &in, directive);
      ETALON_RETURN_IF_ERROR(CheckCompression(unflushed));
      ETALON_RETURN_IF_ERROR(sink({buffer.data(), out.pos}));
      if (directive == ZSTD_e_end ? unflushed == 0 : in.pos == in.size) return OkStatus();
    }
  };
  ETALON_RETURN_IF_ERROR(
      content([&compress](std::string_view piece) { return compress(piece, ZSTD_e_continue); }));
  return compress({}, ZSTD_e_end);
}

Result<std::string> CompressAt(int level, std::string_view content) {
  std::string stored(ZSTD_compressBound(content.size()), '\0');
  const std::size_t size =
      ZSTD_compress(stored.data(), stored.size(), content.data(), content.size(), level);
  ETALON_RETURN_IF_ERROR(CheckCompression(size));
  stored.resize(size);
  return stored;
}

// Encrypted or compressed values do not shrink, but searching them takes a sixth of a backup's CPU
// time. If evenly spread samples shrink by under 5 %, the search looks only for long repetitions.
Result<int> ChooseLevel(std::string_view content) {
  constexpr std::size_t kSamples = 16;
  constexpr std::size_t kSampleBytes = 2048;
  constexpr int kFastLevel = -16;
  const std::size_t step = content.size() / kSamples;
  if (step < 4 * kSampleBytes) return kCompressionLevel;
  std::string samples;
  for (std::size_t i = 0; i < kSamples; ++i) samples += content.substr(i * step, kSampleBytes);
  ETALON_ASSIGN_OR_RETURN(const std::string stored, CompressAt(kCompressionLevel, samples));
  return stored.size() > samples.size() / 20 * 19 ? kFastLevel : kCompressionLevel;
}

}  // namespace

Result<std::string> Compress(std::string_view content) {
  ETALON_ASSIGN_OR_RETURN(const int level, ChooseLevel(content));
  return CompressAt(level, content);
}

Result<std::string> Unpack(const Layout& layout, const DataFile& file,
                           const Result<std::string>& stored) {
  ETALON_RETURN_IF_ERROR(
      CheckDownload(layout, file, stored.status(), stored.ok() ? stored->size() : 0));
  std::string content(file.bytes, '\0');
  const std::size_t size =
      ZSTD_decompress(content.data(), content.size(), stored->data(), stored->size());
  if (size != content.size() || security::Sha256Hex(content) != file.sha256) {
    return WrongChecksum(layout, file);
  }
  return content;
}

Result<std::string> ReadDataFile(ObjectStore& store, const Layout& layout, const DataFile& file) {
  return Unpack(layout, file, store.Get(layout.PathOf(file), file.stored_bytes));
}

Result<DataFile> WriteLargeFile(ObjectStore& store, const Layout& layout, const std::string& backup,
                                const ByteSource& content, std::uint64_t records) {
  DataFile file{.backup = backup, .records = records};
  security::Sha256Stream digest;
  ETALON_RETURN_IF_ERROR(content([&](std::string_view piece) {
    digest.Add(piece);
    file.bytes += piece.size();
    return OkStatus();
  }));
  file.sha256 = digest.FinishHex();
  ETALON_RETURN_IF_ERROR(store.Write(layout.PathOf(file), [&](const ByteSink& sink) {
    return CompressInPieces(content, file.bytes, [&](std::string_view piece) {
      file.stored_bytes += piece.size();
      return sink(piece);
    });
  }));
  return file;
}

Status ReadLargeFile(ObjectStore& store, const Layout& layout, const DataFile& file,
                     const ByteSink& sink) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                     ZSTD_freeDCtx);
  std::string buffer(ZSTD_DStreamOutSize(), '\0');
  security::Sha256Stream digest;
  std::uint64_t stored_bytes = 0;
  std::uint64_t bytes = 0;
  bool valid = true;
  bool frame_ended = false;
  Status consumed;
  const auto decompress = [&](std::string_view piece) {
    stored_bytes += piece.size();
    // Zstandard leaves the last byte of a frame unread until it has returned all the content.
    for (ZSTD_inBuffer in{piece.data(), piece.size(), 0}; valid && in.pos < in.size;) {
      ZSTD_outBuffer out{buffer.data(), buffer.size(), 0};
      const std::size_t result = ZSTD_decompressStream(context.get(), &out, &in);
      bytes += out.pos;
      valid = ZSTD_isError(result) == 0 && bytes <= file.bytes;
      frame_ended = result == 0;
      digest.Add({buffer.data(), out.pos});
      if (consumed.ok()) consumed = sink({buffer.data(), out.pos});
    }
    return OkStatus();
  };
  const Status download = store.Read(layout.PathOf(file), file.stored_bytes, decompress);
  ETALON_RETURN_IF_ERROR(CheckDownload(layout, file, download, stored_bytes));
  if (!valid || !frame_ended || bytes != file.bytes || digest.FinishHex() != file.sha256) {
    return WrongChecksum(layout, file);
  }
  return consumed;
}

Status CheckStoredSize(const Layout& layout, const DataFile& file,
                       std::optional<std::uint64_t> size) {
  if (!size) return FileFault(layout, file, kFileIsMissing);
  if (*size == file.stored_bytes) return OkStatus();
  return FileFault(layout, file,
                   std::string(*size < file.stored_bytes ? "is truncated" : "was altered") +
                       ": it has " + std::to_string(*size) + " bytes instead of " +
                       std::to_string(file.stored_bytes));
}

bool SaysMissing(const Status& fault) { return fault.message().ends_with(kFileIsMissing); }

ObjectInfo ObjectOf(const Layout& layout, const DataFile& file) {
  return {.name = layout.PathOf(file), .size = file.stored_bytes};
}

}  // namespace etalon::backup
