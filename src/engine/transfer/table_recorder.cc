#include "engine/transfer/table_recorder.h"

#include <cstdint>

#include "common/crc32c.h"
#include "engine/store/keys.h"

namespace etalon::transfer {

TableRecorder::TableRecorder(const store::TableFormat& format, std::size_t expected_bytes,
                             OutgoingTable& table)
    : builder_(format.NewBuilder(expected_bytes)), table_(table) {
  table_.file.set_format(format.id());
}

void TableRecorder::Add(std::string_view key, std::string_view value) {
  builder_->Add(key, value);
  v1::TableFile& file = table_.file;
  if (file.records() == 0) file.mutable_first_key()->assign(key);
  file.mutable_last_key()->assign(key);
  file.set_records(file.records() + 1);
  file.set_bytes(file.bytes() + key.size() + value.size());
  auto& buckets =
      *(store::HasShardingKey(key) ? file.mutable_keyed_buckets() : file.mutable_keyless_buckets());
  const std::uint32_t bucket = store::BaseBucketOf(key);
  if (buckets.empty() || buckets[buckets.size() - 1] != bucket) buckets.Add(bucket);
}

Status TableRecorder::Finish() {
  ETALON_ASSIGN_OR_RETURN(table_.contents, builder_->Finish());
  table_.file.set_size(table_.contents.size());
  table_.file.set_crc(Crc32c(table_.contents));
  return OkStatus();
}

}  // namespace etalon::transfer
