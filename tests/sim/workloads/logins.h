// Users whose records expire, are renewed at the last moment, are deleted by range and are read in
// pages. Each user repeats a call until it has an outcome, so every response can be compared with
// ExpectedRecords. A second client of each user only reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "etalon/v1/topology.pb.h"
#include "sim/checkers/expected_records.h"
#include "sim/collection.h"
#include "sim/workloads/keys.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

class Logins final : public Workload {
 public:
  struct Options {
    std::uint64_t key_bytes = 2;      // At most.
    std::uint64_t login_percent = 0;  // The other records have no TTL.
    bool updates = false;             // Whether some changes are increments and touches.
    // How far the times of a shard may differ from the world's. See CallTime.
    Duration time_lag{};
    Duration base_lag{};
    std::function<Duration()> lead;
    std::function<Duration()> base_lead;
  };

  // Adds the space and the functions that it needs.
  static void Declare(v1::Topology* topology, v1::Settings* settings);

  // The collection must have no other records.
  Logins(Collection& collection, Options options);
  void Start() override;
  void Stop() override { stopping_ = true; }
  bool idle() const override { return in_flight_ == 0; }
  // Also waits for all expiries, and until the expired records have left the stores. The wall
  // clocks must be right by now.
  bool Verify(Duration limit) override;

  std::uint64_t expired() const;

 private:
  struct User : WorkloadKey {
    ExpectedRecords records = {};
  };
  using Done = std::function<void(const v1::ClientReply&, const CallTime&)>;

  // Each of these ends with Later.
  void Next(User& user);
  void Get(User& user);
  void Page(User& user, const v1::PageArgs& args, const std::optional<std::string>& after);
  void PlainWrite(User& user, const std::string& function, const std::string& key);
  void Mutate(User& user);
  void Renew(User& user, const std::string& key);
  void Replace(User& user);
  void RaceAnExpiry(User& user);
  void Later(User& user);

  void Watch(User& user);
  void Call(User& user, const std::string& function, const std::string& args, const Done& done);
  void Attempt(User& user, const v1::ClientRequest& request, SteadyTime sent, const Done& done);
  std::size_t StoredRecords() const;

  std::string AnySpace();
  std::string AnyKey(std::uint64_t max_bytes);
  v1::KeyRange AnyRange();
  v1::Change AnyChange();
  v1::Change AnyUpdate();
  void AddAnyExpiry(v1::Change* change);
  std::string NewValue();

  Collection& collection_;
  SimWorld& world_;
  Random random_;
  const Options options_;
  std::vector<User> users_;  // Its size is fixed, because callbacks refer to the elements.
  std::uint64_t sequence_ = 0;
  int in_flight_ = 0;
  bool stopping_ = false;
};

}  // namespace etalon::sim
