#include "backup/format/archive_files.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "backup/format/data_files.h"
#include "backup/format/manifest.h"
#include "backup/read_ahead.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

constexpr std::uint64_t kSealsPerDirectory = 1000;
constexpr std::size_t kSha256Digits = 64;

std::string NameOfSeal(const SealName& seal) {
  return fmt::format("{:012}-{:016x}-{:016x}.seal", seal.number, seal.id, seal.previous);
}

std::string NameOfSegment(const SealName& seal, int position) {
  return fmt::format("{:012}-{:016x}-{}.zst", seal.number, seal.id, position);
}

Status ArchiveFault(const std::string& path, const std::string& fault) {
  return DataLoss("the archive file " + path + " " + fault);
}

Status CheckArchiveDownload(const std::string& path, const Status& download) {
  if (download.code() == Code::kNotFound) return ArchiveFault(path, "is missing");
  if (download.code() != Code::kDataLoss) return download;
  return ArchiveFault(path, "was altered: " + download.message());
}

// The frame states the size, so nothing is allocated for content that exceeds the limit.
std::optional<std::string> Decompress(std::string_view frame, std::uint64_t max_bytes) {
  const std::uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > max_bytes) return std::nullopt;
  std::string content(size, '\0');
  if (ZSTD_decompress(content.data(), size, frame.data(), frame.size()) != size)
    return std::nullopt;
  return content;
}

template <class Message>
Result<std::string> EncodeChecked(Message message) {
  message.set_format(kArchiveFormat);
  const std::string content = message.SerializeAsString();
  return Compress(security::Sha256Hex(content) + content);
}

template <class Message>
Result<Message> DecodeChecked(const std::string& path, const Result<std::string>& stored) {
  ETALON_RETURN_IF_ERROR(CheckArchiveDownload(path, stored.status()));
  const std::string content = Decompress(*stored, kMaxArchiveFileBytes).value_or("");
  const std::string body = content.substr(std::min(content.size(), kSha256Digits));
  Message message;
  if (!content.starts_with(security::Sha256Hex(body)) || !message.ParseFromString(body)) {
    return ArchiveFault(path, "is truncated or was altered");
  }
  if (message.format() <= kArchiveFormat) return message;
  return FailedPrecondition(Reason::kNewerFormat,
                            fmt::format("the archive file {} is in format {}. Use a newer version",
                                        path, message.format()));
}

Result<v1::Segment> UnpackSegment(const SegmentFile& file, const Result<std::string>& stored) {
  ETALON_RETURN_IF_ERROR(CheckArchiveDownload(file.path, stored.status()));
  v1::Segment segment;
  if (const std::optional<std::string> content = Decompress(*stored, file.info.bytes());
      !content || security::Sha256Hex(*content) != file.info.sha256() ||
      !segment.ParseFromString(*content)) {
    return ArchiveFault(file.path, "is truncated or was altered");
  }
  return segment;
}

Status VisitSegment(const SegmentFile& file, const Result<v1::Segment>& segment,
                    const EntryVisitor& visit) {
  if (!segment.ok()) return segment.status();
  v1::JournalEntry entry;
  for (const v1::SegmentRun& run : segment->runs()) {
    for (const std::string& bytes : run.entries()) {
      if (!entry.ParseFromString(bytes)) return ArchiveFault(file.path, "has an invalid entry");
      ETALON_RETURN_IF_ERROR(visit(ShardUid(run.shard()), entry));
    }
  }
  return OkStatus();
}

}  // namespace

std::optional<SealName> ParseSealName(std::string_view name) {
  const std::vector<std::string> parts = absl::StrSplit(std::string(name), absl::ByAnyChar("-."));
  SealName seal;
  if (parts.size() != 4 || !absl::SimpleAtoi(parts[0], &seal.number)) return std::nullopt;
  seal.id = FromHex(parts[1]);
  seal.previous = FromHex(parts[2]);
  return name == NameOfSeal(seal) && seal.id != 0 ? std::optional(seal) : std::nullopt;
}

std::optional<std::uint64_t> ParseSegmentName(std::string_view name) {
  const std::vector<std::string> parts = absl::StrSplit(std::string(name), absl::ByAnyChar("-."));
  SealName seal;
  int position = 0;
  if (parts.size() != 4 || !absl::SimpleAtoi(parts[0], &seal.number) ||
      !absl::SimpleAtoi(parts[2], &position)) {
    return std::nullopt;
  }
  seal.id = FromHex(parts[1]);
  return name == NameOfSegment(seal, position) ? std::optional(seal.number) : std::nullopt;
}

ArchiveLayout::ArchiveLayout(CollectionId collection, std::uint64_t deployment)
    : root_(RootOf(collection) + "/" + ToHex(deployment)) {}

std::string ArchiveLayout::RootOf(CollectionId collection) {
  return ToHex(collection.value()) + "/changes";
}

std::string ArchiveLayout::PathOf(const SealName& seal) const {
  return fmt::format("{}/{:09}/{}", Seals(), seal.number / kSealsPerDirectory, NameOfSeal(seal));
}

std::string ArchiveLayout::SegmentOf(const SealName& seal, int position) const {
  return fmt::format("{}/{:09}/{}", Segments(), seal.number / kSealsPerDirectory,
                     NameOfSegment(seal, position));
}

Result<std::string> EncodeSeal(const v1::Seal& seal) { return EncodeChecked(seal); }

Result<v1::Seal> DecodeSeal(const std::string& path, const Result<std::string>& stored) {
  ETALON_ASSIGN_OR_RETURN(v1::Seal seal, DecodeChecked<v1::Seal>(path, stored));
  const auto is_valid = [](const v1::SegmentInfo& segment) {
    return IsSha256(segment.sha256()) && segment.bytes() <= kMaxArchiveFileBytes &&
           segment.stored_bytes() <= 2 * kMaxArchiveFileBytes;
  };
  if (seal.to().collection() != 0 && std::ranges::all_of(seal.segments(), is_valid)) return seal;
  return ArchiveFault(path, "is not a valid seal");
}

Result<std::string> EncodePoint(const v1::RestorePoint& point) { return EncodeChecked(point); }

Result<v1::RestorePoint> DecodePoint(const std::string& path, const Result<std::string>& stored) {
  return DecodeChecked<v1::RestorePoint>(path, stored);
}

Result<std::string> EncodeSegment(const v1::Segment& segment, v1::SegmentInfo* info) {
  const std::string content = segment.SerializeAsString();
  if (content.size() > kMaxArchiveFileBytes) return Internal("a segment exceeds its size limit");
  ETALON_ASSIGN_OR_RETURN(std::string stored, Compress(content));
  info->set_sha256(security::Sha256Hex(content));
  info->set_bytes(content.size());
  info->set_stored_bytes(stored.size());
  return stored;
}

Status DecodeSegment(const SegmentFile& file, const Result<std::string>& stored,
                     const EntryVisitor& visit) {
  return VisitSegment(file, UnpackSegment(file, stored), visit);
}

std::unique_ptr<Downloads> DownloadSegments(ObjectStore& store,
                                            const std::vector<SegmentFile>& files) {
  std::vector<ObjectInfo> objects;
  objects.reserve(files.size());
  for (const SegmentFile& file : files) objects.push_back({file.path, file.info.stored_bytes()});
  return store.StartDownloads(std::move(objects));
}

Status ReadSegments(ObjectStore& store, Runtime& runtime, const std::vector<SegmentFile>& files,
                    const EntryVisitor& visit,
                    const std::function<Status(const SegmentFile&)>& on_read) {
  if (files.empty()) return OkStatus();
  const std::unique_ptr<Downloads> downloads = DownloadSegments(store, files);
  return ReadAhead(
      runtime, files.size(),
      [&](std::size_t i) { return UnpackSegment(files[i], downloads->Next()); },
      [&](std::size_t i, const Result<v1::Segment>& segment) {
        ETALON_RETURN_IF_ERROR(VisitSegment(files[i], segment, visit));
        return on_read ? on_read(files[i]) : OkStatus();
      });
}

}  // namespace etalon::backup
