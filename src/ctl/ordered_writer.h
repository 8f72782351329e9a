#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>

#include "common/status.h"
#include "ctl/files/record.h"

namespace etalon::ctl {

// Writes many records concurrently, so that the last write of each record wins although writes in
// flight may overtake each other.
//
// A record has at most one write in flight. Later writes wait for its response, and a waiting write
// is replaced by a newer one, so a frequently repeated key does not cost a round trip per line.
class OrderedWriter {
 public:
  using Done = std::function<void(const Status&)>;
  // Starts a write without blocking. `done` runs once, on any thread, after the last retry. The
  // record is valid until then.
  using Send = std::function<void(const Record&, Done done)>;
  // Maps sharding keys that may address the same stored record to the same value.
  using Alias = std::function<ShardKey(const ShardKey&)>;

  // kFirst is for a Send that inserts. KEY_EXISTS is then not a failure, and a repeated record is
  // skipped instead of replacing the waiting one.
  enum class Winner : std::uint8_t { kLast, kFirst };

  // Bounds on the writes that are in flight or waiting.
  static constexpr std::size_t kMaxBytes = std::size_t{4} << 20;
  static constexpr std::size_t kMaxWrites = 256;

  struct Outcome {
    std::uint64_t written = 0;  // includes those that a later write of the same record replaced
    std::uint64_t skipped = 0;  // only with Winner::kFirst
    Status status;              // of the failed write with the lowest line
    std::uint64_t line = 0;
  };

  OrderedWriter(Send send, Alias alias, Winner winner = Winner::kLast)
      : send_(std::move(send)), alias_(std::move(alias)), winner_(winner) {}

  // Blocks while a bound is reached. Returns false, without writing, once a write has failed.
  bool Add(Record record, std::uint64_t line);
  // Waits for all writes. It must be called before the writer is destroyed.
  Outcome Finish();

 private:
  struct Write {
    Record record;
    std::uint64_t line = 0;
    std::uint64_t count = 1;
    std::size_t weight = 0;
  };
  // The first write of each queue is in flight.
  using Queues = std::map<std::tuple<ShardKey, std::string, std::string>, std::list<Write>>;

  void SendFirst(Queues::iterator queue, const Record& record);
  void OnResponse(Queues::iterator queue, const Status& status);

  const Send send_;
  const Alias alias_;
  const Winner winner_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Queues queues_;
  std::size_t weight_ = 0;
  Outcome outcome_;
};

}  // namespace etalon::ctl
