// Verifies a log's segments in bounded steps, and remembers which of them is damaged. Core executor
// only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/logger.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "engine/log/writer.h"
#include "env/disk.h"
#include "env/task_scope.h"

namespace etalon::log {

class SegmentVerifier {
 public:
  struct Part {
    std::string cursor;  // Continues after this part, also if it is damaged. Empty after the last.
    std::uint64_t bytes = 0;
    Status damage;  // OK, or the DATA_LOSS of this part.
  };
  using Done = UniqueFunction<void(Result<Part>)>;

  // The references must outlive the instance.
  SegmentVerifier(Disk& disk, Executor& executor, Logger& logger, const SegmentWriter& writer)
      : disk_(disk), executor_(executor), logger_(logger), writer_(writer) {}

  // Reads the next part from the device, in the read pool, and checks it. An empty `cursor` begins
  // a pass over the segments that exist then, except for those up to a damaged one. A cursor stays
  // valid across restarts. A part has about `max_bytes`. A read that fails without a sign of damage
  // is an error, and may be repeated. `done` is called later, and is dropped if the instance ends.
  void Verify(std::string_view cursor, std::uint64_t max_bytes, Done done);

  void NoteDamage(std::uint32_t segment, const Status& damage);
  // The newest segment with damage, and that damage. They are 0 and OK once its file is removed.
  std::uint32_t damaged_segment() const { return damaged_ >= writer_.oldest() ? damaged_ : 0; }
  Status damage() const { return damaged_segment() != 0 ? damage_ : OkStatus(); }

 private:
  Disk& disk_;
  Executor& executor_;
  Logger& logger_;
  const SegmentWriter& writer_;
  std::uint32_t damaged_ = 0;
  Status damage_;
  TaskScope tasks_;
};

}  // namespace etalon::log
