#include "engine/balance/size_search.h"

#include <algorithm>

#include "engine/store/keys.h"

namespace etalon::balance {

SizeSearch::SizeSearch(const bucket::StateMachine& state, const store::Store& store)
    : state_(state), store_(store) {
  result_.set_level(state.level());
  const std::uint64_t bytes = BytesOf(0, state.modulus());
  probe_distance_ = bytes / kProbes + 1;
  Visit({0, state.modulus(), 0}, bytes);
}

bool SizeSearch::Step() {
  for (int i = 0; i < kEstimatesPerStep && !stack_.empty(); i += 2) {
    const Span span = stack_.back();
    stack_.pop_back();
    const std::uint64_t middle = (span.begin + span.end) / 2;
    const std::uint64_t left = BytesOf(span.begin, middle);
    const std::uint64_t right = BytesOf(middle, span.end);
    // A store that was nearly empty at the start must not lead the search into every bucket.
    probe_distance_ = std::max(probe_distance_, (span.bytes_before + left + right) / kProbes);
    Visit({span.begin, middle, span.bytes_before}, left);
    Visit({middle, span.end, span.bytes_before + left}, right);
  }
  return stack_.empty();
}

BucketId SizeSearch::BucketAt(std::uint64_t position) const {
  // Keys hold the bits that the levels add in reverse order (engine/store/keys.h).
  std::uint64_t high = 0;
  for (int i = 0; i < state_.level(); ++i, position >>= 1U) high = high << 1U | (position & 1U);
  return {state_.level(), static_cast<std::uint32_t>(high * state_.bucket_count() + position)};
}

std::uint64_t SizeSearch::BytesOf(std::uint64_t begin, std::uint64_t end) const {
  return store_.ApproximateBytes(store::BucketRange(BucketAt(begin), state_.bucket_count()).begin,
                                 store::BucketRange(BucketAt(end - 1), state_.bucket_count()).end);
}

void SizeSearch::Visit(const Span& span, std::uint64_t bytes) {
  if (span.end - span.begin > 1) {
    if (span.bytes_before % probe_distance_ + bytes >= probe_distance_) stack_.push_back(span);
    return;
  }
  const std::uint32_t number = BucketAt(span.begin).number;
  const auto row = state_.FindRow(number);
  if (bytes == 0 || !row || !bucket::IsReadable(row->status)) return;
  auto& found = *result_.mutable_buckets();
  v1::TopBucket& added = *found.Add();
  added.set_bucket(number);
  added.set_amount(bytes);
  for (int i = found.size() - 1; i > 0 && found[i - 1].amount() < bytes; --i) {
    found.SwapElements(i - 1, i);
  }
  if (found.size() > kMaxBuckets) found.RemoveLast();
}

}  // namespace etalon::balance
