// Writers whose transactions form a linked list for each sharding key. Each has a unique number,
// stores it as the key's head, and applies only if the head is still its parent's number. The links
// thus give the order of application without a look at logs or journals, even after a rollback.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "sim/collection.h"
#include "sim/feed/mirror.h"

namespace etalon::sim {

class LinkedWrites {
 public:
  static constexpr char kFirstSpace[] = "rows";
  static constexpr char kTtlSpace[] = "timed";
  static constexpr char kHead[] = "head";

  struct Options {
    std::size_t keys = 6;
    Duration pause = std::chrono::milliseconds(400);  // The longest between two calls of a writer.
    std::string second_space = "accounts";            // Each write has a change in both spaces.
    bool declared = false;  // The collection has the function and the TTL space of Declare.
    bool some_never_expire = false;  // Of the records in that space.
  };
  struct Key {
    std::string sharding_key;
    std::uint64_t head = 0;          // As the writer last saw it. 0 means none.
    std::uint64_t acknowledged = 0;  // The latest such write.
  };
  struct Write {
    std::size_t key = 0;
    std::uint64_t parent = 0;
    bool must_fail = false;    // Its condition never holds.
    bool by_function = false;  // The order of its changes is not specified.
    v1::MutateArgs args = {};
    SteadyTime sent = {};
    SteadyTime acknowledged = SteadyTime::max();  // For the first time.
  };
  // What an event is. Without a number or a problem, it is not of these writers.
  struct Match {
    std::size_t key = 0;
    std::uint64_t number = 0;
    std::uint64_t parent = 0;
    std::string problem = {};
  };

  static void Declare(v1::Topology* topology, v1::Settings* settings);

  // It lives as long as its world runs.
  LinkedWrites(Collection& collection, Options options);

  void Start();
  void Stop() { life_ += life_ % 2; }
  bool idle() const { return in_flight_ == 0; }

  const Options& options() const { return options_; }
  const std::vector<Key>& keys() const { return keys_; }
  const std::vector<Write>& all() const { return writes_; }  // Write n has index n - 1.
  // Writes with higher numbers have not been sent yet.
  std::uint64_t last_number() const { return writes_.size(); }
  std::uint64_t acknowledged() const { return acknowledged_; }
  // The event must have exactly the selected changes of one write.
  Match Identify(const api::v1::ChangeEvent& event, const api::v1::WatchRequest& selection) const;
  // For each key, the write that the records show.
  std::vector<std::uint64_t> HeadsIn(const ScannedRecords& records) const;

 private:
  void Later(std::size_t key, void (LinkedWrites::*step)(std::size_t));
  void ReadHead(std::size_t key);
  void WriteNext(std::size_t key);
  void AddChanges(Write* write);
  void Send(std::uint64_t number, const v1::ClientRequest& request);
  std::vector<std::string> Spaces() const;
  std::vector<std::string> ExpectedChanges(const Write& write,
                                           const api::v1::WatchRequest& selection) const;

  Collection& collection_;
  const Options options_;
  Random random_;
  const std::uint64_t client_ = random_.NextId();
  std::vector<Key> keys_;
  std::vector<Write> writes_;
  int life_ = 0;  // Odd while the writers run.
  int in_flight_ = 0;
  std::uint64_t acknowledged_ = 0;
};

}  // namespace etalon::sim
