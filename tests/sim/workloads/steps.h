// Writers that never read. Each write says what it expects to replace, and is sent again under its
// request ID until somebody tells what came of it. So they need no leases, and yet a write that is
// lost, or applied twice, shows at once: the next one's condition fails.
#pragma once

#include <cstdint>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "sim/collection.h"
#include "sim/workloads/keys.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

class Steps final : public Workload {
 public:
  struct Options {
    int keys = 12;
    Duration pause = std::chrono::seconds(1);  // between two calls of one client, at most
  };

  Steps(Collection& collection, Options options);
  void Start() override;
  void Stop() override { stopping_ = true; }
  bool idle() const override { return under_way_ == 0; }
  bool Verify(Duration limit) override;

 private:
  void Later(std::size_t i);
  void Step(std::size_t i);
  void Send(std::size_t i, const v1::ClientRequest& request);
  v1::ClientRequest Request(std::size_t i, const std::string& function,
                            const std::string& args) const;

  Collection& collection_;
  const Options options_;
  std::vector<WorkloadKey> keys_;
  std::vector<std::uint64_t> steps_;  // done, by key
  int under_way_ = 0;
  bool stopping_ = false;
};

}  // namespace etalon::sim
