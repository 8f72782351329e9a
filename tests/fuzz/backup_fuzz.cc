// Any bytes as a backup's manifest, claim and index. What is accepted survives a round trip and
// names no file outside its directory, and an index covers every routing value exactly once.

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "backup/format/index.h"
#include "backup/format/manifest.h"
#include "common/check.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

constexpr std::uint32_t kBuckets = 2;

bool Accepted(const Status& status) {
  ETALON_CHECK(
      status.ok() || status.code() == Code::kDataLoss || status.reason() == Reason::kNewerFormat,
      status.ToString());
  return status.ok();
}

void CheckPathPart(const std::string& name) {
  ETALON_CHECK(!name.empty() && name.find_first_of("/.") == std::string::npos, name);
}

void CheckFile(const DataFile& file) {
  CheckPathPart(file.backup);
  CheckPathPart(file.sha256);
}

void CheckManifest(std::string_view text) {
  const Result<Manifest> manifest = DecodeManifest(text);
  if (!Accepted(manifest.status())) return;
  CheckPathPart(manifest->id);
  CheckFile(manifest->index);
  ETALON_CHECK(manifest->bucket_count > 0, "there are no buckets");
  const std::string encoded = EncodeManifest(*manifest);
  ETALON_CHECK(EncodeManifest(DecodeManifest(encoded).value()) == encoded, "the manifest changed");
}

// The fuzzer cannot guess a checksum, so this adds one.
void CheckManifestBody(std::string_view text) {
  // The size bounds the recursion of dump().
  const auto json = nlohmann::json::parse(text.substr(0, 2048), nullptr, false);
  if (json.is_discarded()) return;
  const std::string body = json.dump();
  CheckManifest(R"({"format":1,"sha256":")" + security::Sha256Hex(body) + R"(","backup":)" + body +
                "}");
}

void CheckClaim(std::string_view text) {
  const Result<Claim> claim = DecodeClaim(text);
  if (!Accepted(claim.status())) return;
  const Claim again = DecodeClaim(EncodeClaim(*claim)).value();
  ETALON_CHECK(again.deadline_millis == claim->deadline_millis && again.backups == claim->backups &&
                   again.deleting == claim->deleting,
               "the claim changed");
}

std::vector<BucketCopy> EntriesOf(const Index& index) {
  std::vector<BucketCopy> entries;
  const Status status = index.ForEachBucket([&entries](const BucketCopy& copy) {
    entries.push_back(copy);
    return OkStatus();
  });
  ETALON_CHECK(status.ok() && entries.size() == index.buckets(), "an entry was lost");
  return entries;
}

constexpr std::uint64_t kWholeBucket = std::uint64_t{1} << 32;

// This shares no code with the index. Each doubling halves a bucket, and gives the upper half the
// higher number.
std::uint64_t BeginOf(BucketId bucket) {
  std::uint64_t begin = bucket.number % kBuckets * kWholeBucket;
  for (unsigned level = 1; level <= bucket.level; ++level) {
    const std::uint64_t modulus = std::uint64_t{kBuckets} << level;
    if (bucket.number % modulus >= modulus / 2) begin += kWholeBucket >> level;
  }
  return begin;
}

// In key order, each entry must begin where the previous one ends, from the first place to the
// last.
void CheckCoverage(const std::vector<BucketCopy>& entries) {
  std::uint64_t covered = 0;
  for (const BucketCopy& one : entries) {
    ETALON_CHECK(one.bucket.number < std::uint64_t{kBuckets} << one.bucket.level &&
                     BeginOf(one.bucket) == covered,
                 "a bucket overlaps another or does not exist");
    covered += one.count * (kWholeBucket >> one.bucket.level);
  }
  ETALON_CHECK(covered == kBuckets * kWholeBucket, "a bucket is missing");
}

void CheckIndex(std::string_view text) {
  const Result<Index> index = Index::Decode(SourceOf(text), kBuckets, "fuzzed");
  if (!Accepted(index.status())) return;
  const std::vector<BucketCopy> entries = EntriesOf(*index);
  CheckCoverage(entries);
  std::string encoded;
  for (const BucketCopy& copy : entries) {
    for (const DataFile& file : copy.files) CheckFile(file);
    encoded += EncodeBucket(copy) + "\n";
  }
  const ByteSource bytewise = [&encoded](const ByteSink& sink) {
    for (const char& byte : encoded) ETALON_RETURN_IF_ERROR(sink({&byte, 1}));
    return OkStatus();
  };
  ETALON_CHECK(EntriesOf(Index::Decode(bytewise, kBuckets, "encoded").value()) == entries,
               "the index changed");
}

}  // namespace
}  // namespace etalon::backup

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  etalon::backup::CheckManifest(text);
  etalon::backup::CheckManifestBody(text);
  etalon::backup::CheckClaim(text);
  etalon::backup::CheckIndex(text);
  return 0;
}
