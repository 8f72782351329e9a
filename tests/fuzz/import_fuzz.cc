// Any bytes as an import file give records or an error with a position, and every record that is
// read survives export and import.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/check.h"
#include "ctl/files/record_reader.h"

namespace etalon::ctl {
namespace {

Status ReadInto(std::string_view bytes, const ReadOptions& options, std::vector<Record>* out) {
  constexpr std::size_t kSmallChunk = 7;
  ETALON_ASSIGN_OR_RETURN(auto input,
                          text::TextReader::Open(text::MemorySource(bytes, kSmallChunk), "f"));
  ETALON_ASSIGN_OR_RETURN(auto reader, RecordReader::Open(&input, options));
  for (;;) {
    ETALON_ASSIGN_OR_RETURN(const auto record, reader.Next());
    if (!record) return OkStatus();
    out->push_back(*record);
  }
}

void Check(std::string_view bytes, const ReadOptions& options) {
  std::vector<Record> records;
  const Status status = ReadInto(bytes, options, &records);
  ETALON_CHECK(status.ok() || text::IsFileError(status), "an error names file and line");
  std::string exported;
  for (const Record& record : records) exported += EnvelopeLine(record);
  std::vector<Record> again;
  ETALON_CHECK(ReadInto(exported, {}, &again).ok() && again == records, "records survive export");
}

}  // namespace
}  // namespace etalon::ctl

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  etalon::ctl::Check(bytes, {});
  etalon::ctl::Check(bytes, {.key_field = "id", .shard_key_field = "c", .space = "s"});
  return 0;
}
