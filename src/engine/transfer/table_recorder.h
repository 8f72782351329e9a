// Builds a table together with the description that the log gets. It takes long, so it belongs in
// the read pool.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/transfer/table_outbox.h"

namespace etalon::transfer {

class TableRecorder {
 public:
  // `table` must outlive the instance. Its counts of records, bytes and buckets are always current.
  TableRecorder(const store::TableFormat& format, std::size_t expected_bytes, OutgoingTable& table);

  // Takes valid data keys in ascending order.
  void Add(std::string_view key, std::string_view value);
  // It needs at least one record.
  Status Finish();

 private:
  const std::unique_ptr<store::TableBuilder> builder_;
  OutgoingTable& table_;
};

}  // namespace etalon::transfer
