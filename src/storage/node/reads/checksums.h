// Computes checksums of this replica's state in the read pool, one part at a time.
//
// A run that a marker in the log starts is polled by its marker. It is discarded when nobody has
// polled it for kLease, so an abandoned verification does not keep reading the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/checksum.h"
#include "env/clock.h"
#include "env/read_pool.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::storage {

class Checksums {
 public:
  using Done = UniqueFunction<void(Result<v1::ChecksumResponse>)>;

  // A further run replaces the one that expires first.
  static constexpr std::size_t kMaxRuns = 4;
  static constexpr Duration kLease = std::chrono::seconds(60);
  static constexpr std::uint64_t kPartBytes = 4u << 20;

  // Both must outlive the instance and its jobs.
  Checksums(const Clock& clock, ReadPool& readers) : clock_(clock), readers_(readers) {}
  ~Checksums();
  Checksums(const Checksums&) = delete;
  Checksums& operator=(const Checksums&) = delete;

  // `done` is called once, later, with the checksum or a failure.
  void Start(bucket::ChecksumRun sum, Deadline deadline, Done done);
  // Does nothing if the marker has a run already.
  void StartMarked(bucket::ChecksumRun sum, std::uint64_t marker);
  // The progress, result or failure of the marker's run, if there is one. Renews its lease.
  std::optional<Result<v1::ChecksumResponse>> Poll(std::uint64_t marker);

 private:
  struct Run;

  void Add(const std::shared_ptr<Run>& run);

  const Clock& clock_;
  ReadPool& readers_;
  std::vector<std::shared_ptr<Run>> runs_;
};

}  // namespace etalon::storage
