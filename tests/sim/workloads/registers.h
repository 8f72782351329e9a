// Clients that write and read the same few records at the same time, each through any router. What
// they were told is kept, and in the end there must be an order in which all of it is true.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "sim/checkers/register_history.h"
#include "sim/collection.h"
#include "sim/workloads/keys.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

class Registers final : public Workload {
 public:
  struct Options {
    int keys = 2;
    int clients = 3;                                // of each key
    Duration pause = std::chrono::milliseconds(8);  // between two calls of one client, at most
  };

  Registers(Collection& collection, Options options);
  void Start() override;
  void Stop() override { stopping_ = true; }
  bool idle() const override { return under_way_ == 0; }
  bool Verify(Duration limit) override;

 private:
  void Later(std::size_t key);
  void Write(std::size_t key);
  void Read(std::size_t key);
  v1::ClientRequest Request(std::size_t key, const std::string& function,
                            const std::string& args) const;

  Collection& collection_;
  const Options options_;
  std::vector<WorkloadKey> keys_;
  std::vector<RegisterHistory> histories_;  // by key
  std::uint64_t values_ = 0;                // written so far
  int under_way_ = 0;
  bool stopping_ = false;
};

}  // namespace etalon::sim
