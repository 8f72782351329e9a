// Writers and watchers that check the guarantees of the change feed (docs/internals/testing.md).
// The mirrors also cover the records of all other workloads.
#pragma once

#include <deque>
#include <string>

#include "sim/feed/feed_reader.h"
#include "sim/feed/linked_writes.h"
#include "sim/feed/lost_history.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

struct FeedOptions {
  LinkedWrites::Options writes = {};
  int key_watchers = 2;
  int restarting_watchers = 1;
  std::string consumer = {};  // If set, two parts read as this consumer.
};

class FeedWorkload final : public Workload {
 public:
  // It lives as long as its world runs.
  FeedWorkload(Collection& collection, const FeedOptions& options);

  void Start() override;
  // The readers continue until Verify.
  void Stop() override;
  bool idle() const override { return writes_.idle(); }
  bool Verify(Duration limit) override;

  // Stops the writers, and waits until every reader agrees with a scan. Start continues.
  bool CatchUp(Duration limit);
  void SetMode(FeedReader::Mode mode);
  // A shard returns on older volumes. Mirrors are unreliable then, until `etalonctl changes reset`.
  void ExpectRollback();
  void DropMirrors();

  LinkedWrites& writes() { return writes_; }
  LostHistory& losses() { return losses_; }
  std::deque<FeedReader>& readers() { return readers_; }
  const FeedReader::Counts& counts() const { return counts_; }
  std::string Summary() const;

 private:
  void AddReader(FeedReader::Options options);
  void Poll();
  void CollectFailures();
  std::string Compare(const ScannedRecords& records) const;

  Collection& collection_;
  LinkedWrites writes_;
  LostHistory losses_{collection_};
  FeedReader::Counts counts_;
  std::deque<FeedReader> readers_;
  bool polling_ = false;
};

}  // namespace etalon::sim
