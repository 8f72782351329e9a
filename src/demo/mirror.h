// A copy of the collection that only the change feed keeps current.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "common/time.h"
#include "demo/client.h"

namespace etalon::show {

class Mirror {
 public:
  // The name to list in spec.changes.consumers.
  static constexpr char kConsumer[] = "mirror";

  // Returns once it follows the feed, or has failed to. It lacks all earlier writes.
  // The destructor closes `client`.
  explicit Mirror(std::unique_ptr<Client> client);
  ~Mirror();

  // Compares it with a scan of the collection, and gives it `patience` to catch up. Returns the
  // first few differences. Nothing may be written meanwhile.
  std::vector<std::string> Verify(Duration patience);
  std::uint64_t events() const { return events_; }

 private:
  // Values by serialized sharding key, space and key.
  using Records = std::map<std::tuple<std::string, std::string, std::string>, std::string>;

  void Follow();
  std::vector<std::string> Differences(const Records& stored) const;

  const std::unique_ptr<Client> client_;
  client::Cursor<client::ChangeBatch> feed_;
  std::atomic<std::uint64_t> events_ = 0;
  std::mutex mutex_;  // Guards the next two members.
  Records records_;
  std::string failure_;
  std::jthread thread_;
};

}  // namespace etalon::show
