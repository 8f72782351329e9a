#include "bench/load/fill.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/store/keys.h"
#include "placement/hash.h"

namespace etalon::bench {
namespace {

// The keys to write, with the first one last.
std::vector<std::uint64_t> FillStack(const Workload& workload, std::uint32_t buckets,
                                     std::uint64_t first_key) {
  std::vector<std::uint64_t> keys;
  for (std::uint64_t key = workload.keys(); key > first_key; --key) keys.push_back(key - 1);
  if (buckets == 0 || workload.options().records_per_key == 1) return keys;
  std::vector<std::uint64_t> places(workload.keys());
  for (const std::uint64_t key : keys) {
    const auto hash = placement::HashKey(placement::KeyType::kString,
                                         placement::HashFunction::kMurmur3, workload.KeyName(key));
    places[key] = store::PlaceOf(*hash, buckets);
  }
  std::sort(keys.begin(), keys.end(), [&](auto a, auto b) { return places[a] > places[b]; });
  return keys;
}

bool IsTransient(const Status& status) {
  return status.code() == Code::kResourceExhausted || status.code() == Code::kDeadlineExceeded ||
         status.code() == Code::kUnavailable;
}

}  // namespace

Status Fill(const Workload& workload, const DriverOptions& options, std::uint64_t first_key) {
  using Clock = std::chrono::steady_clock;
  const WorkloadOptions& shape = workload.options();
  const std::uint64_t window = std::clamp<std::uint64_t>(
      (4 << 20) / (1 + shape.value_bytes * shape.records_per_key), 4, 256);
  std::mutex mutex;  // Guards the following.
  std::condition_variable changed;
  std::vector<std::uint64_t> todo = FillStack(workload, options.buckets, first_key);
  std::uint64_t in_flight = 0;
  Clock::time_point last_success = Clock::now();
  Clock::time_point resume_at = last_success;
  Status failure;
  const auto finish = [&](std::uint64_t key, const Status& status) {
    const std::lock_guard lock(mutex);
    const Clock::time_point now = Clock::now();
    --in_flight;
    if (status.ok()) {
      last_success = now;
    } else if (IsTransient(status) && now - last_success < std::chrono::minutes(1)) {
      todo.push_back(key);
      resume_at = now + std::chrono::milliseconds(100);
    } else if (failure.ok()) {
      failure = status;
    }
    changed.notify_all();
  };
  // A server that handles a connection's calls one at a time needs many to share its syncs.
  std::vector<std::unique_ptr<Channel>> channels(options.connection_per_caller ? 64 : 1);
  // The client would leave a request ID for each key in the store.
  DriverOptions plain = options;
  plain.request_ids = false;
  for (std::size_t i = 0; i < channels.size(); ++i)
    channels[i] = Connect(plain, static_cast<int>(i));
  for (std::size_t turn = 0;; ++turn) {
    std::unique_lock lock(mutex);
    const auto has_work = [&] { return failure.ok() && !todo.empty(); };
    changed.wait(lock, [&] { return has_work() ? in_flight < window : in_flight == 0; });
    if (!has_work()) return failure;
    const std::uint64_t key = todo.back();
    todo.pop_back();
    ++in_flight;
    const Clock::time_point not_before = resume_at;
    lock.unlock();
    std::this_thread::sleep_until(not_before);
    const Status sent = channels[turn % channels.size()]->Call(
        workload.Load(key), options.deadline,
        [&finish, key](const Status& status, const std::string&) { finish(key, status); });
    if (!sent.ok()) finish(key, sent);
  }
}

}  // namespace etalon::bench
