// Overlaps the reading of a sequence with its processing.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// Passes the Result of `read(i)` to `consume(i, result)` for each i below `count`, until that
// fails. After a successful read, the runtime may call `read(i + 1)` meanwhile. Both run on any
// thread.
template <class Read, class Consume>
Status ReadAhead(Runtime& runtime, std::uint64_t count, const Read& read, const Consume& consume) {
  std::optional<decltype(read(0))> next;
  for (std::uint64_t i = 0; i < count; ++i) {
    auto item = next ? *std::exchange(next, std::nullopt) : read(i);
    const bool reads_ahead = item.ok() && i + 1 < count;
    Status consumed;
    std::atomic<bool> first = true;
    runtime.RunWorkers(reads_ahead ? 2 : 1, [&] {
      if (first.exchange(false)) {
        consumed = consume(i, std::move(item));
      } else {
        next.emplace(read(i + 1));
      }
    });
    ETALON_RETURN_IF_ERROR(consumed);
  }
  return OkStatus();
}

}  // namespace etalon::backup
