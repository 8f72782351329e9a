// The fixture for the procedures of docs/operate/disaster-recovery.md.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "env/posix/testing/temp_dir.h"
#include "tests/collection/collection.h"
#include "tests/collection/machines.h"

namespace etalon::e2e {

// Moves a bucket until its source has committed. A stall of the host can abort an attempt.
void CommitMove(Collection& collection, std::uint32_t bucket, const std::string& from,
                const std::string& to);

// A collection with several records in every bucket, and a model of their values.
class Disaster : public ::testing::Test {
 protected:
  using Buckets = std::set<std::uint32_t>;

  // Starts the collection with one router, and sets every record to "old".
  void Start(Settings settings);
  void WriteAll(const std::string& value);
  // Changes only the model. An empty value means that the records are gone.
  void Assume(const Buckets& buckets, const std::string& value);
  // Compares every record of an export with the model.
  void ExpectRecords(const std::vector<std::string>& flags = {});
  // Waits for Ready, compares the records and the replicas, and checks that all can be written.
  void ExpectHealthy();

  // Runs etalonctl, again while it exits with "unavailable" unless that is the expected code.
  std::string Ctl(const std::vector<std::string>& arguments, int code = 0,
                  const std::string& text = "");
  // Repeats `recover` while the survivor still remembers its peers.
  void Recover(const std::string& replica);
  void Move(std::uint32_t bucket, const std::string& from, const std::string& to);
  // Leaves the bucket SENT at the source and prepared at the target, whose disk then hangs until
  // Unblock. The target must have one replica.
  void MoveUntilSent(std::uint32_t bucket, const std::string& from, const std::string& to);
  void Unblock(const std::string& shard);
  void SetRouters(int count);
  void ScaleTo(int count);

  Buckets BucketsOf(const std::string& shard, v1::BucketStatus status = v1::BUCKET_ACTIVE);
  void AwaitBuckets(const std::string& shard, v1::BucketStatus status, const Buckets& buckets);
  // Waits until the output of `status` contains the text.
  void AwaitStatus(const std::string& text);
  void AwaitReason(const std::string& condition, const std::string& reason);

  // These take the name of a replica, or of a shard for all of its replicas at one instant.
  void SnapshotVolumes(const std::string& name);
  // Kills the processes, which the operator then starts on the snapshots.
  void RollBackVolumes(const std::string& name);
  std::string SnapshotOf(const std::string& replica) const;

  TempDir scratch_;
  Machines machines_;
  std::unique_ptr<Collection> collection_;

 private:
  // Returns once no thread of these processes runs.
  std::vector<Process> Freeze(const std::string& name);
  // The model in the format of an export, sorted.
  std::string ModelLines() const;

  std::map<std::uint32_t, std::string> values_;  // By bucket.
};

}  // namespace etalon::e2e
