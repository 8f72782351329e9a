#include "storage/node/reads/read_check.h"

#include <memory>
#include <optional>

#include "engine/bucket/call_reads.h"

namespace etalon::storage {

void ReadCheck::Start(CallTicket& write) {
  write.readable = nullptr;
  // A stored function has read its records already.
  if (!admission_.MustCheckReads() || !write.effects.empty()) return;
  std::optional<bucket::ApplyReads> reads = replica_.State().PredictReads(write.bytes);
  if (!reads) return;
  const Status cached = reads->CheckReadable({replica_.Store(), store::ReadMode::kCached});
  if (cached.ok()) return;
  write.readable = std::make_shared<std::optional<Status>>();
  if (!store::IsWouldBlock(cached)) {
    *write.readable = cached;
    return;
  }
  auto read = std::make_shared<Status>();
  context_.Readers().Run(
      ReadPriority::kForeground,
      [snapshot = replica_.Store().NewSnapshot(), reads = *std::move(reads), read] {
        *read = reads.CheckReadable({*snapshot, store::ReadMode::kBlocking});
      },
      tasks_.Bind([this, outcome = write.readable, read] {
        *outcome = *read;
        ended_();
      }));
}

}  // namespace etalon::storage
