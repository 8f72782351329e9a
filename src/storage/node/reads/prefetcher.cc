#include "storage/node/reads/prefetcher.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace etalon::storage {

bool Prefetcher::Ready(std::span<const consensus::Entry> entries, UniqueFunction<void()> resume) {
  if (round_) {
    round_->resume = std::move(resume);
    return false;
  }
  std::vector<bucket::ApplyReads> calls;
  for (const consensus::Entry& entry : entries) {
    if (entry.index > ready_) replica_.State().PredictReads(entry, &calls);
  }
  std::vector<Share> shares = FindCold(calls);
  if (shares.empty()) return true;
  stats_.Count("apply_prefetches");
  round_.emplace(Round{.last = entries.back().index,
                       .deadline = Deadline::After(context_.Now(), kMaxWait),
                       .calls = std::move(calls),
                       .resume = std::move(resume)});
  BeginPass(std::move(shares));
  return false;
}

void Prefetcher::BeginPass(std::vector<Share> shares) {
  ++round_->passes;
  round_->jobs_left = shares.size();
  const std::shared_ptr<const store::Snapshot> snapshot = replica_.Store().NewSnapshot();
  for (Share& share : shares) {
    for (const bucket::ApplyReads& reads : share) stats_.reads += reads.keys.size();
    context_.Readers().Run(
        ReadPriority::kForeground,
        [snapshot, share = std::move(share)] {
          for (const auto& reads : share) reads.Touch({*snapshot, store::ReadMode::kBlocking});
        },
        round_tasks_.Bind([this] {
          if (--round_->jobs_left == 0) EndPass();
        }));
  }
}

void Prefetcher::EndPass() {
  std::vector<Share> shares;
  if (round_->passes < kMaxPasses) shares = FindCold(round_->calls);
  shares.empty() ? EndRound() : BeginPass(std::move(shares));
}

// Deals the cold keys out to the jobs in turn, so that one large transaction uses all of them.
std::vector<Prefetcher::Share> Prefetcher::FindCold(
    std::span<const bucket::ApplyReads> calls) const {
  std::vector<Share> shares;
  std::size_t dealt = 0;
  for (const bucket::ApplyReads& call : calls) {
    std::vector<bucket::ApplyReads::Key> cold =
        call.Touch({replica_.Store(), store::ReadMode::kCached});
    shares.resize(std::min(dealt + cold.size(), kMaxJobs));
    for (std::size_t i = 0; i < cold.size(); ++i) {
      Share& share = shares[dealt++ % kMaxJobs];
      if (i < kMaxJobs) share.push_back({call.scope, {}});
      share.back().keys.push_back(std::move(cold[i]));
    }
  }
  return shares;
}

void Prefetcher::Expire(SteadyTime now) {
  if (round_ && round_->deadline.Passed(now)) EndRound();
}

void Prefetcher::EndRound() {
  ready_ = round_->last;
  UniqueFunction<void()> resume = std::move(round_->resume);
  round_.reset();
  round_tasks_.CancelAll();
  resume();
}

}  // namespace etalon::storage
