#include "storage/node/reads/checksums.h"

#include <algorithm>
#include <utility>

namespace etalon::storage {

struct Checksums::Run : std::enable_shared_from_this<Run> {
  explicit Run(bucket::ChecksumRun started) : state(started.response()), sum(std::move(started)) {
    state->set_pending(true);
  }

  void ReadPart(const Clock& clock, ReadPool& readers) {
    const auto complete = std::make_shared<Result<bool>>(false);
    readers.Run(
        ReadPriority::kBackground,
        [run = shared_from_this(), complete] { *complete = run->sum->Read(kPartBytes); },
        [run = shared_from_this(), complete, &clock, &readers] {
          run->OnPart(*complete, clock, readers);
        });
  }

  void OnPart(const Result<bool>& complete, const Clock& clock, ReadPool& readers) {
    if (discarded) {
      state = Unavailable(Reason::kNone,
                          "the checksum was cancelled by newer ones, or by a restart of the shard");
    } else if (!complete.ok()) {
      state = complete.status();
    } else if (!*complete && deadline.Passed(clock.Now())) {
      state = DeadlineExceeded("the deadline passed before all data was read");
    } else {
      state = sum->response();
      state->set_pending(!*complete);
      if (!*complete) return ReadPart(clock, readers);
    }
    sum.reset();
    if (done) std::exchange(done, nullptr)(state);
  }

  Result<v1::ChecksumResponse> state;
  std::optional<bucket::ChecksumRun> sum;  // While it is set, it belongs to the job in the pool.
  std::uint64_t marker = 0;                // 0 if `done` waits for the result.
  Done done;
  Deadline deadline;
  bool discarded = false;
};

Checksums::~Checksums() {
  for (const auto& run : runs_) run->discarded = true;
}

void Checksums::Start(bucket::ChecksumRun sum, Deadline deadline, Done done) {
  const auto run = std::make_shared<Run>(std::move(sum));
  run->deadline = deadline;
  run->done = std::move(done);
  Add(run);
}

void Checksums::StartMarked(bucket::ChecksumRun sum, std::uint64_t marker) {
  if (marker == 0 || Poll(marker)) return;
  const auto run = std::make_shared<Run>(std::move(sum));
  run->deadline = Deadline::After(clock_.Now(), kLease);
  run->marker = marker;
  Add(run);
}

std::optional<Result<v1::ChecksumResponse>> Checksums::Poll(std::uint64_t marker) {
  for (const auto& run : runs_) {
    if (run->marker != marker || run->deadline.Passed(clock_.Now())) continue;
    run->deadline = Deadline::After(clock_.Now(), kLease);
    return run->state;
  }
  return std::nullopt;
}

void Checksums::Add(const std::shared_ptr<Run>& run) {
  const SteadyTime now = clock_.Now();
  std::erase_if(runs_, [now](const auto& old) {
    return old->deadline.Passed(now) || (old->marker == 0 && !old->sum);
  });
  if (runs_.size() == kMaxRuns) {
    const auto first = std::min_element(runs_.begin(), runs_.end(),
                                        [](auto& a, auto& b) { return a->deadline < b->deadline; });
    (*first)->discarded = true;
    runs_.erase(first);
  }
  runs_.push_back(run);
  run->ReadPart(clock_, readers_);
}

}  // namespace etalon::storage
