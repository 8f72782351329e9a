// The calls of Store::AwaitTables, for a store that ingests tables in the order of their addition.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include "common/unique_function.h"

namespace etalon::store {

class TableWaiters {
 public:
  void OnAdded() { ++added_; }
  void Await(UniqueFunction<void()> done) {
    if (ingested_ == added_) return done();
    waiters_.emplace_back(added_, std::move(done));
  }
  // `total` counts from the start. A waiter must not destroy the store.
  void OnIngested(std::uint64_t total) {
    ingested_ = total;
    while (!waiters_.empty() && waiters_.front().first <= total) {
      UniqueFunction<void()> done = std::move(waiters_.front().second);
      waiters_.pop_front();
      done();
    }
  }
  std::uint64_t ingested() const { return ingested_; }

 private:
  std::uint64_t added_ = 0;
  std::uint64_t ingested_ = 0;
  std::deque<std::pair<std::uint64_t, UniqueFunction<void()>>> waiters_;
};

}  // namespace etalon::store
